"""The Node.js program, with the package etcd3."""

from clusters.core.tls.client_files import CA_FILE, CERTIFICATE_FILE, KEY_FILE
from clusters.core.tls.snippets.advice import library_advice
from clusters.core.tls.snippets.quoting import string_literal
from clusters.core.tls.snippets.target import VALUE, Snippet, Target

_PROGRAM = """\
// Save as example.mjs, then run:
//   npm install etcd3
//   node example.mjs
{imports}import {{ Etcd3 }} from "etcd3";

const client = new Etcd3({{
  hosts: [
{endpoints}  ],
  defaultCallOptions: (call) =>
    call.isStream ? {{}} : {{ deadline: Date.now() + 10_000 }},{settings}
}});
const key = {key};
await client.put(key).value("{value}");
console.log(await client.get(key).string());
client.close();"""
_TLS = f"""
  credentials: {{
    rootCertificate: readFileSync("{CA_FILE}"),
    certChain: readFileSync("{CERTIFICATE_FILE}"),
    privateKey: readFileSync("{KEY_FILE}"),
  }},
  // Node.js refuses an IP address as the name. Every member's certificate has this one.
  grpcOptions: {{ "grpc.ssl_target_name_override": "localhost" }},"""
_LOGIN = """
  auth: {{ username: {user}, password: process.env.ETCD_PASSWORD }},
  // No circuit breaker: with it, calls can hang after a member restarts.
  faultHandling: {{ host: () => ({{ execute: async (call) => call() }}) }},"""


def node_snippet(target: Target) -> Snippet:
    settings = _TLS if target.has_tls else ""
    if target.needs_password:
        user = string_literal(target.user) if target.user else "process.env.ETCD_USER"
        settings = _LOGIN.format(user=user)
    text = _PROGRAM.format(
        imports='import { readFileSync } from "node:fs";\n' if target.has_tls else "",
        endpoints="".join(f"    {string_literal(e.url)},\n" for e in target.endpoints),
        settings=settings,
        key=string_literal(target.key),
        value=VALUE,
    )
    return Snippet(key="node", title="Node.js", text=text, help=library_advice(target))
