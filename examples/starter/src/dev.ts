/** Runs three nodes on this machine. In production, each host runs server.ts instead. */
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";

const cluster = "dev";
const directory = ".octopii/dev";
const ids = [1, 2, 3];
const restartDelayMs = 15_000;
/** Node N listens on these ports plus N. */
const httpPort = Number(process.env.HTTP_PORT ?? 3000);
const raftPort = Number(process.env.RAFT_PORT ?? 7100);
const address = (id: number) => `127.0.0.1:${raftPort + id}`;
const write = (name: string, text: string) =>
  writeFileSync(`${directory}/${name}`, text, { mode: 0o600 });

async function createCertificates(): Promise<void> {
  const authority = await createAuthority({ cluster });
  for (const nodeId of ids) {
    const name = `node-${nodeId}`;
    const issued = await issueNodeCertificate(authority, { cluster, nodeId, name });
    write(`${name}.pem`, issued.certificate);
    write(`${name}.key`, issued.privateKey);
  }
  const admin = await issueClientCertificate(authority, { cluster, name: "admin", role: "admin" });
  write("admin.pem", admin.certificate);
  write("admin.key", admin.privateKey);
  write("authority.pem", authority.certificate);
}

const running = new Set<ChildProcess>();
let isStopping = false;

function start(id: number): void {
  if (isStopping) return;
  const env = {
    ...process.env,
    HTTP_PORT: String(httpPort + id),
    OCTOPII_CLUSTER: cluster,
    OCTOPII_ID: String(id),
    OCTOPII_MEMBERS: ids.map((member) => `${member}=${address(member)}`).join(),
    OCTOPII_DIRECTORY: `${directory}/data-${id}`,
    OCTOPII_CERTIFICATES: directory,
  };
  const server = fileURLToPath(new URL("./server.ts", import.meta.url));
  const child = spawn(process.execPath, [...process.execArgv, server], { env });
  running.add(child);
  const log = (line: string) => console.log(`[node ${id}] ${line}`);
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on("line", log);
  child.on("close", (code) => {
    running.delete(child);
    if (isStopping) {
      if (running.size === 0) process.exit();
    } else if (code === null || code === 0) {
      log(`stopped; restarting in ${restartDelayMs / 1000} seconds`);
      setTimeout(start, restartDelayMs, id);
    } else {
      log(`failed with exit code ${code}`);
      log("If you renamed the store, delete its old data with: npm run dev -- --fresh");
      process.exitCode = 1;
      stop();
    }
  });
}

function stop(): void {
  isStopping = true;
  if (running.size === 0) process.exit();
  for (const child of running) child.kill();
}

if (process.argv.includes("--fresh")) rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
if (!existsSync(`${directory}/authority.pem`)) await createCertificates();
// `octopii status` reads this file.
const files = { certificate: "admin.pem", privateKey: "admin.key", authorities: "authority.pem" };
write("client.json", JSON.stringify({ cluster, addresses: ids.map(address), ...files }));

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, stop);
// npm signals only the shell that started this script, so also stop when that shell exits.
const parent = process.ppid;
setInterval(() => process.ppid !== parent && !isStopping && stop(), 500);
console.log(`Dashboard: http://127.0.0.1:${httpPort + 1}/ops/ (Ctrl-C stops the cluster)`);
for (const id of ids) start(id);
