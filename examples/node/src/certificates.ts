/**
 * Creates the cluster's certificate authority and a certificate for each node in `certificates/`.
 */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";

const cluster = "shop";
const write = (file: string, pem: string) =>
  writeFileSync(`certificates/${file}`, pem, { mode: 0o600 });

if (existsSync("certificates")) {
  // Existing nodes would reject certificates from a new authority.
  console.log(
    "certificates/ already exists and was not changed. To start over, remove it and data/.",
  );
  process.exit();
}
mkdirSync("certificates", { recursive: true });
const authority = await createAuthority({ cluster });
write("authority.pem", authority.certificate);
// Anyone who has this key can join the cluster, so keep it off the nodes.
write("authority.key", authority.privateKey);
for (const nodeId of [1, 2, 3]) {
  const issued = await issueNodeCertificate(authority, { cluster, nodeId, name: `node-${nodeId}` });
  write(`node-${nodeId}.pem`, issued.certificate);
  write(`node-${nodeId}.key`, issued.privateKey);
}
console.log("Created an authority and three node certificates in certificates/");
