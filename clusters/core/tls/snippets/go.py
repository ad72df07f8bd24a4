"""The Go program, with etcd's own client."""

from clusters.core.tls.client_files import CA_FILE, CERTIFICATE_FILE, KEY_FILE
from clusters.core.tls.snippets.advice import library_advice
from clusters.core.tls.snippets.quoting import string_literal
from clusters.core.tls.snippets.target import VALUE, Snippet, Target

_PROGRAM = """\
// Save as main.go, then run:
//   go mod init example && go mod tidy
//   go run .

package main

import (
\t"context"
\t"fmt"
\t"log"{standard_imports}
\t"time"
{imports}
\tclientv3 "go.etcd.io/etcd/client/v3"
)

func main() {{
\tconfig := clientv3.Config{{DialTimeout: 10 * time.Second}}
\tconfig.Endpoints = []string{{
{endpoints}\t}}
\t// {auto_sync}{settings}
\tclient, err := clientv3.New(config)
\tcheck(err)
\tdefer client.Close()

\tctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
\tdefer cancel()
\tkey := {key}
\t_, err = client.Put(ctx, key, "{value}")
\tcheck(err)
\treply, err := client.Get(ctx, key)
\tcheck(err)
\tfmt.Printf("%s\\n", reply.Kvs[0].Value)
}}

func check(err error) {{
\tif err != nil {{
\t\tlog.Fatal(err)
\t}}
}}"""
_TLS_IMPORT = '\n\t"go.etcd.io/etcd/client/pkg/v3/transport"'
_TLS = f"""
\ttls, err := transport.TLSInfo{{
\t\tTrustedCAFile: "{CA_FILE}",
\t\tCertFile:      "{CERTIFICATE_FILE}",
\t\tKeyFile:       "{KEY_FILE}",
\t}}.ClientConfig()
\tcheck(err)
\tconfig.TLS = tls"""
_LOGIN = """
\tconfig.Username = {user}
\tconfig.Password = os.Getenv("ETCD_PASSWORD")"""
_MAY_SYNC = "config.AutoSyncInterval = time.Minute // to follow changes of members"
_MUST_NOT_SYNC = "Leave AutoSyncInterval off: the members advertise other addresses."


def go_snippet(target: Target) -> Snippet:
    settings = _TLS if target.has_tls else ""
    if target.needs_password:
        user = string_literal(target.user) if target.user else 'os.Getenv("ETCD_USER")'
        settings = _LOGIN.format(user=user)
    text = _PROGRAM.format(
        standard_imports='\n\t"os"' if target.needs_password else "",
        imports=_TLS_IMPORT if target.has_tls else "",
        endpoints="".join(f"\t\t{string_literal(e.url)},\n" for e in target.endpoints),
        auto_sync=_MAY_SYNC if target.advertises_them else _MUST_NOT_SYNC,
        settings=settings,
        key=string_literal(target.key),
        value=VALUE,
    )
    return Snippet(key="go", title="Go", text=text, help=library_advice(target))
