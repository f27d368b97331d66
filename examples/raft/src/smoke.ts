// Runs three processes of main.ts, and kills them. Usage: smoke.ts [PORT_1 PORT_2 PORT_3]
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { WalLogStorage } from "@octopii/raft-server";
import { openWalrus } from "@octopii/walrus";

const ports = process.argv.length > 2 ? process.argv.slice(2) : [7001, 7002, 7003];
const addresses = ports.map((port) => `127.0.0.1:${port}`);
const cwd = await mkdtemp(join(tmpdir(), "octopii-raft-"));
const deadline = Date.now() + 150_000;
const running = new Map<number, ReturnType<typeof run>>();
let sum = 0;

function run(file: string, ...args: string[]) {
  const path = fileURLToPath(new URL(file, import.meta.url));
  const child = spawn(process.execPath, ["--import", import.meta.resolve("tsx"), path, ...args], {
    cwd,
    stdio: ["pipe", "pipe", "inherit"],
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return { child, lines, exited: once(child, "exit") };
}

function start(...ids: number[]): void {
  for (const id of ids) running.set(id, run("main.ts", String(id), ...addresses));
}

async function kill(...ids: number[]): Promise<void> {
  for (const id of ids) running.get(id)?.child.kill("SIGKILL");
  for (const id of ids) {
    await running.get(id)?.exited;
    running.delete(id);
  }
}

/** Sends a line to the nodes in turn, until one prints a sum instead of an error. */
async function call(ids: number[], line: string) {
  for (let attempts = 1; ; attempts++) {
    const id = ids[attempts % ids.length] as number;
    running.get(id)?.child.stdin.write(`${line}\n`);
    const response = await running.get(id)?.lines.next();
    const output = response?.value;
    if (/^\d+$/.test(output)) return { id, result: Number(output), attempts };
    assert(output !== undefined && Date.now() < deadline, `Node ${id} failed: ${output}`);
    await sleep(20);
  }
}

/** Adds 1 to the sum, `count` times. Returns the leader. */
async function add(count: number): Promise<number> {
  const { id, result, attempts } = await call([...running.keys()], "1");
  // A failed attempt with an unknown outcome may have been committed too.
  assert(result > sum && result <= sum + attempts, `The sum went from ${sum} to ${result}`);
  sum = result;
  return count > 1 ? add(count - 1) : id;
}

async function checkSums(): Promise<void> {
  for (const id of running.keys()) {
    const { result } = await call([id], "");
    assert.equal(result, sum);
  }
}

async function loadLog(id: number) {
  const wal = await openWalrus({ directory: join(cwd, `data/${id}/log`) });
  try {
    return await new WalLogStorage(wal).load(0);
  } finally {
    await wal.close();
  }
}

try {
  await run("certificates.ts").exited;
  start(1, 2, 3);
  await checkSums();
  const leader = await add(3);
  await kill(leader);
  await add(40);
  console.log("survived the loss of the leader");

  await kill(1, 2, 3);
  // The entries that the old leader lacks are now in no log.
  const { lastIndex } = await loadLog(leader);
  for (const id of [1, 2, 3])
    if (id !== leader) assert((await loadLog(id)).compactedIndex > lastIndex);
  start(1, 2, 3);
  await checkSums();
  console.log("survived the loss of all processes, and caught up from a snapshot");

  await kill(1);
  await rm(join(cwd, "data/1"), { recursive: true });
  start(1);
  await add(1);
  await checkSums();
  for (const { child, exited } of running.values()) {
    child.stdin.end();
    assert.deepEqual(await exited, [0, null]);
  }
  console.log("repaired a wiped node, and closed");
} finally {
  await kill(1, 2, 3);
  await rm(cwd, { recursive: true });
}
