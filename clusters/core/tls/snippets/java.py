"""The Java program, with jetcd."""

from clusters.core.tls.client_files import CA_FILE, CERTIFICATE_FILE, KEY_FILE
from clusters.core.tls.snippets.advice import library_advice
from clusters.core.tls.snippets.quoting import java_literal
from clusters.core.tls.snippets.target import VALUE, Snippet, Target

JETCD_VERSION = "0.8.7"

# jetcd's own POM stands in for a project, so that the example is a single file.
# jetcd resolves all names before its first call. For a stopped container, that takes
# 10 seconds if the machine's name server does not answer; hence the long timeouts.
_PROGRAM = """\
// Save as Example.java, then run:
//   mvn -q dependency:copy -Dartifact=io.etcd:jetcd-core:{version}:pom -DoutputDirectory=.
//   mvn -q -f jetcd-core-{version}.pom dependency:copy-dependencies -DoutputDirectory=lib
//   mvn -q dependency:copy -Dartifact=io.etcd:jetcd-core:{version} -DoutputDirectory=lib
//   java -cp 'lib/*' Example.java
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;{imports}

public class Example {{
  public static void main(String[] arguments) throws Exception {{
    var builder = Client.builder().endpoints(
        {endpoints});{settings}
    try (Client client = builder.build()) {{
      var key = bytes({key});
      client.getKVClient().put(key, bytes("{value}")).get(30, SECONDS);
      var reply = client.getKVClient().get(key).get(30, SECONDS);
      System.out.println(reply.getKvs().get(0).getValue().toString(UTF_8));
    }}
  }}

  static ByteSequence bytes(String text) {{
    return ByteSequence.from(text, UTF_8);
  }}
}}"""  # noqa: E501 - a command in a comment cannot be continued on the next line
_TLS = f"""
    builder.sslContext(tls -> tls
        .trustManager(new File("{CA_FILE}"))
        .keyManager(new File("{CERTIFICATE_FILE}"), new File("{KEY_FILE}")));"""
_LOGIN = """
    builder.user(bytes({user}));
    builder.password(bytes(System.getenv("ETCD_PASSWORD")));"""


def java_snippet(target: Target) -> Snippet:
    settings = _TLS if target.has_tls else ""
    if target.needs_password:
        user = 'System.getenv("ETCD_USER")'
        settings = _LOGIN.format(
            user=java_literal(target.user) if target.user else user
        )
    text = _PROGRAM.format(
        version=JETCD_VERSION,
        imports="\nimport java.io.File;" if target.has_tls else "",
        endpoints=",\n        ".join(java_literal(one.url) for one in target.endpoints),
        settings=settings,
        key=java_literal(target.key),
        value=VALUE,
    )
    return Snippet(key="java", title="Java", text=text, help=library_advice(target))
