import { hash } from "node:crypto";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { systemClock, systemScheduler } from "@octopii/system";
import { expect, it } from "vitest";
import type { FilesHost } from "../../src/files/files-host.ts";
import { UploadCollector } from "../../src/files/leader/upload-collector.ts";
import { defineStateMachine } from "../../src/index.ts";
import { FileCatalog } from "../../src/replication/file-catalog.ts";
import { type ExecutorHooks, getExecutorHooks } from "../../src/types/executor-hooks.ts";

const rowCount = 1_000_000;
const batchSize = 2_000;
const getRef = (id: number): string => `octopii-file-${hash("sha256", `${id}`)}`;

/** Returns a state whose rows each have an upload, apart from the first. */
async function fill(files: FileCatalog): Promise<ExecutorHooks> {
  const shop = defineStateMachine({
    name: "shop",
    state: new Map<number, object>(),
    commands: {
      add(rows, from: number) {
        for (let id = from; id < from + batchSize; id++)
          rows.set(id, { name: `Product ${id}`, price: id, photo: id > 0 ? getRef(id) : null });
      },
    },
    queries: {},
  });
  const machine = shop.create();
  const hooks = getExecutorHooks(machine) as ExecutorHooks;
  const commit = async (entry: Uint8Array) => machine.apply(entry, { index: 1, term: 1 });
  await commit(hooks.executeMigration(true));
  const propose = (call: Uint8Array) => commit(hooks.execute(call, true));
  const client = shop.client({ propose, query: propose });
  for (let from = 0; from < rowCount; from += batchSize) await client.add(from);
  const content = { size: 0, checksum: hash("sha256", "") };
  for (let at = 0; at < rowCount; at++) {
    const stage = { tag: "0".repeat(16), name: getRef(at), createdAt: 0, uploadedAt: 0, node: 1 };
    const id = files.apply(files.index + 1, { type: "stage", ...stage, ...content }) as string;
    files.apply(files.index + 1, { type: "publish", id, replace: false, ...content });
  }
  return hooks;
}

it("scans a million rows and uploads in short turns", { timeout: 600_000 }, async () => {
  const files = new FileCatalog();
  const hooks = await fill(files);
  // A million real uploads would take too long, so this stands in for a leader's Raft group.
  const raft = {
    stoppedBy: null,
    status: () => ({ role: "leader", currentTerm: 1 }),
    readIndex: async () => 0,
    propose: async () => undefined,
  };
  const stateMachine = { files, isWorking: true, rebuilder: { isRestoring: false } };
  const group = { raft, stateMachine, alarms: new Map(), addressBook: { version: { current: 3 } } };
  const clusterTime = { readCurrent: async () => Date.now() };
  const host = { group, clock: systemClock, scheduler: systemScheduler, clusterTime };
  const collector = new UploadCollector(host as unknown as FilesHost, hooks.files);
  // Filling leaves a major collection due, whose pause would count as one of the scan's turns.
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  // The thread's CPU time does not depend on how busy the machine is.
  const readCpuMs = (): number => {
    const { user, system } = process.threadCpuUsage();
    return (user + system) / 1_000;
  };
  const times = [readCpuMs()];
  const timer = setInterval(() => times.push(readCpuMs()), 1);
  const counts = await collector
    .purge(false, { timeoutMs: 600_000 })
    .finally(() => clearInterval(timer));
  times.push(readCpuMs());
  const turns = times.slice(1).map((time, at) => time - (times[at] as number));
  const [totalMs, maxMs] = [turns.reduce((a, b) => a + b), Math.max(...turns)].map(Math.round);
  console.log(`The scan took ${totalMs} ms of CPU, and its longest turn ${maxMs} ms.`);
  expect(counts).toEqual({ deletedCount: 1, youngCount: 0 });
  expect(maxMs).toBeLessThan(100);
});
