/** Makes an authority for the cluster and a certificate for each node, in `certificates/`. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";

const cluster = "shop";
const write = (file: string, pem: string) =>
  writeFileSync(`certificates/${file}`, pem, { mode: 0o600 });

if (existsSync("certificates")) {
  // Nodes that have run with them would refuse those of another authority.
  console.log(
    "certificates/ is there already, and stays as it is; to begin anew, remove it together with data/",
  );
  process.exit();
}
mkdirSync("certificates", { recursive: true });
const authority = await createAuthority({ cluster });
write("authority.pem", authority.certificate);
// Whoever has this key can join the cluster: keep it off the nodes.
write("authority.key", authority.privateKey);
for (const nodeId of [1, 2, 3]) {
  const issued = await issueNodeCertificate(authority, { cluster, nodeId, name: `node-${nodeId}` });
  write(`node-${nodeId}.pem`, issued.certificate);
  write(`node-${nodeId}.key`, issued.privateKey);
}
console.log("certificates/ holds an authority and three nodes' certificates");
