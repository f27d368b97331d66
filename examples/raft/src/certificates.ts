// Creates a certificate authority, and writes the credentials of three nodes.
import { mkdir, writeFile } from "node:fs/promises";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";

const cluster = "sum";
const authority = await createAuthority({ cluster });
await mkdir("certificates", { recursive: true });
for (const nodeId of [1, 2, 3]) {
  const own = await issueNodeCertificate(authority, { cluster, nodeId, name: `node-${nodeId}` });
  const credentials = {
    certificate: own.certificate,
    privateKey: own.privateKey,
    authorities: authority.certificate,
  };
  await writeFile(`certificates/${nodeId}.json`, JSON.stringify(credentials), { mode: 0o600 });
}
