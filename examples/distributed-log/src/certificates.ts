import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createSecret, issueClientCertificate, loadSecret } from "@octopii/certificates";

const cluster = "log";

/** Creates the nodes' secret once, and renews the client's certificate, which has only a role. */
export async function createCertificates(directory: string): Promise<void> {
  const write = (name: string, text: string) =>
    writeFile(join(directory, name), text, { mode: 0o600, flush: true });
  await mkdir(join(directory, "client"), { recursive: true });
  const secretFile = join(directory, "secret");
  if (!existsSync(secretFile)) await write("secret", await createSecret({ cluster }));

  const secret = await loadSecret({ secretFile });
  const subject = { cluster, name: "app", role: "read-write" } as const;
  const client = await issueClientCertificate(secret.getAuthority(), subject);
  await write("client/ca.crt", secret.authorities);
  await write("client/tls.crt", client.certificate);
  await write("client/tls.key", client.privateKey);
}
