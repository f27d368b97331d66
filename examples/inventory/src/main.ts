/** Starts three servers on this machine. In production, a supervisor sets these variables. */
import { fork } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";

const cluster = "shop";
const ids = [1, 2, 3];
const httpPort = Number(process.env.HTTP_PORT ?? 3000);
const raftPort = Number(process.env.RAFT_PORT ?? 7000);

if (!existsSync("certificates")) {
  const authority = await createAuthority({ cluster });
  for (const nodeId of ids) {
    const own = await issueNodeCertificate(authority, { cluster, nodeId, name: `node-${nodeId}` });
    mkdirSync(`certificates/${nodeId}`, { recursive: true });
    writeFileSync(`certificates/${nodeId}/ca.crt`, authority.certificate);
    writeFileSync(`certificates/${nodeId}/tls.crt`, own.certificate);
    writeFileSync(`certificates/${nodeId}/tls.key`, own.privateKey, { mode: 0o600 });
  }
}

for (const id of ids) {
  const env = {
    ...process.env,
    PORT: String(httpPort + id),
    OCTOPII_CLUSTER: cluster,
    OCTOPII_ID: String(id),
    OCTOPII_MEMBERS: ids.map((member) => `${member}=127.0.0.1:${raftPort + member}`).join(),
    OCTOPII_DIRECTORY: `data/${id}`,
    OCTOPII_CERTIFICATES: `certificates/${id}`,
  };
  const server = fork(new URL("./server.ts", import.meta.url), { env });
  console.log(`server ${id} is process ${server.pid}`);
  process.once("SIGTERM", () => server.kill());
}
