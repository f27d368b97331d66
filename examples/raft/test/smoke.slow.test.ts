import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { WalLogStorage } from "@octopii/raft-server";
import { prepareExample } from "@octopii/test-helpers/prepare-example";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { openWalrus } from "@octopii/walrus";
import { expect, it } from "vitest";

let example: ReturnType<typeof prepareExample>;
let addresses: string[];
let deadline: number;
let sum = 0;
const running = new Map<number, ReturnType<typeof startNode>>();

function startNode(id: number) {
  const node = example.start("main.ts", String(id), ...addresses);
  return { ...node, lines: createInterface(node.child.stdout)[Symbol.asyncIterator]() };
}

function start(...ids: number[]): void {
  for (const id of ids) running.set(id, startNode(id));
}

async function kill(...ids: number[]): Promise<void> {
  for (const id of ids) running.get(id)?.child.kill("SIGKILL");
  for (const id of ids) {
    await running.get(id)?.exitCode;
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
    if (/^\d+$/.test(output ?? "")) return { id, result: Number(output), attempts };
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
    expect(result).toBe(sum);
  }
}

async function loadLog(id: number) {
  const wal = await openWalrus({ directory: join(example.directory, `data/${id}/log`) });
  try {
    return await new WalLogStorage(wal).load(0);
  } finally {
    await wal.close();
  }
}

it("keeps its sum when processes are killed or wiped", { timeout: 180_000 }, async () => {
  example = prepareExample("raft");
  addresses = (await reservePorts(3)).map((port) => `127.0.0.1:${port}`);
  deadline = Date.now() + 150_000;
  await example.run("certificates.ts");
  start(1, 2, 3);
  await checkSums();
  const leader = await add(3);
  await kill(leader);
  await add(40);

  await kill(1, 2, 3);
  // The entries that the old leader lacks are now in no log, so it needs a snapshot.
  const { lastIndex } = await loadLog(leader);
  for (const id of [1, 2, 3])
    if (id !== leader) expect((await loadLog(id)).compactedIndex).toBeGreaterThan(lastIndex);
  start(1, 2, 3);
  await checkSums();

  await kill(1);
  await rm(join(example.directory, "data/1"), { recursive: true });
  start(1);
  await add(1);
  await checkSums();
  for (const { child, exitCode } of running.values()) {
    child.stdin.end();
    expect(await exitCode).toBe(0);
  }
});
