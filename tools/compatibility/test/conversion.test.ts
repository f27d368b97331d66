import { expect, it } from "vitest";
import {
  keyValueClient,
  keyValueStore,
  type Node,
  restoreBackup,
} from "../../../packages/core/src/index.ts";
import { continuousBackup, replayBackup } from "../../../packages/extensions/backup/src/index.ts";
import type { SimulatedProcess, World } from "../../../packages/testkit/testing/src/index.ts";
import { inspectWalrus } from "../../../packages/walrus/src/tools/index.ts";
import { decodeText, encodeText, type Files, readFixture, unpackMessages } from "../fixture.ts";
import { handWrittenTable, listRecordedRows, startTable, typedTable } from "../formats/nodes.ts";
import { startLedger, verifyRows } from "../formats/store-directories.ts";
import { openLog } from "../formats/wal.ts";
import {
  connect,
  copyDisk,
  getNodeOptions,
  getSystem,
  simulate,
  sleep,
  spawn,
  startNode,
} from "../simulation.ts";

const changes = /^(open|write|sync|truncate|rename|remove|makeDirectory|syncDirectory)$/;

/** Returns a view of a process that never finishes the file operation after `count` others. */
function stopAfter(process: SimulatedProcess, count: number, onStop: () => void): SimulatedProcess {
  let left = count;
  const intercept = <T extends object>(target: T): T =>
    new Proxy(target, {
      get(_, key) {
        const member = Reflect.get(target, key);
        if (typeof member !== "function") return member;
        if (!changes.test(String(key))) return member.bind(target);
        return async (...args: unknown[]) => {
          const isRead = key === "open" && (args[1] as { mode: string }).mode === "read";
          if (!isRead && left-- <= 0) await new Promise(onStop);
          const result = await member.apply(target, args);
          return key === "open" ? intercept(result) : result;
        };
      },
    });
  const { clock, scheduler, random, transport } = process;
  const fileSystem = intercept(process.fileSystem);
  return { clock, scheduler, random, transport, fileSystem } as SimulatedProcess;
}

/** Runs `convert` on a copy of the files for each operation, and `verify` after its crash. */
async function crashAtEachOperation(
  files: Files,
  convert: (world: World, process: SimulatedProcess) => Promise<void>,
  verify: (crashed: SimulatedProcess, isDone: boolean) => Promise<void>,
): Promise<void> {
  for (let count = 0, isDone = false; !isDone; count++)
    await simulate(async (world) => {
      const process = spawn(world, 1, files).restart();
      isDone = await new Promise<boolean>((resolve, reject) => {
        const stopping = stopAfter(process, count, () => resolve(false));
        convert(world, stopping).then(() => resolve(true), reject);
      });
      process.crash();
      await verify(process, isDone);
    });
}

async function waitForNewVersion(world: World, node: Pick<Node, "status">): Promise<void> {
  do await sleep(world, 500);
  while (node.status().clusterVersion === 1);
}

const readFormat = (process: SimulatedProcess): number =>
  JSON.parse(decodeText(copyDisk(process).get("n1/node.json"))).format;

it.each([
  ["7c840acd/typed-node", 1, typedTable, undefined],
  ["7c840acd/hand-written-node-with-directory", 1, handWrittenTable, "/backup"],
  ["8f3eeb45/hand-written-node-with-directory", 2, handWrittenTable, "/backup"],
  ["7c2178c4/typed-node", 2, typedTable, undefined],
] as const)(
  "keeps %s through a crash at any file operation",
  async (name, format, table, backup) => {
    const recorded = readFixture(name);
    const files = new Map([...recorded, ...(backup ? unpackMessages(recorded) : [])]);
    const rows = listRecordedRows(table, files);
    const formats = new Set<unknown>();
    const convert = async (world: World, process: SimulatedProcess) => {
      const node = await startTable(table, process, backup);
      await table.list(node);
      await waitForNewVersion(world, node);
    };
    await crashAtEachOperation(files, convert, async (first, isDone) => {
      const disk = copyDisk(first);
      formats.add(readFormat(first));
      let process = first.restart();
      const node = await startTable(table, process);
      expect(await table.list(node)).toEqual(rows);
      if (backup === undefined) return;

      if (isDone) expect(disk.has("backup/head")).toBe(true);
      process.crash();
      process.disk.restore(
        new Map([...process.disk.durableImage()].filter(([path]) => path.startsWith("/backup/"))),
      );
      process = process.restart();
      const createStateMachine = table.create;
      await replayBackup({ destination: backup }, "/replayed", { createStateMachine }, process);
      await restoreBackup("/replayed", getNodeOptions(1, 1), getSystem(process));
      expect(await table.list(await startTable(table, process))).toEqual(rows);
    });
    expect([...formats]).toEqual([format, 3]);
  },
);

it.each([
  ["7c840acd", 1],
  ["7c2178c4", 2],
])("keeps a store of %s through a crash at any file operation", async (commit, format) => {
  const formats = new Set<number>();
  await crashAtEachOperation(
    readFixture(`${commit}/store-directory`),
    async (world, process) => waitForNewVersion(world, (await startLedger(process)).cluster),
    async (crashed) => {
      formats.add(readFormat(crashed));
      await verifyRows(await startLedger(crashed.restart()));
    },
  );
  expect([...formats]).toEqual([format, 3]);
});

it("keeps a log through a crash at any file operation of its first ack record", async () => {
  const files = readFixture("7c2178c4/wal");
  const orders = await simulate(async (world) =>
    (await openLog(spawn(world, 1, files))).read("orders", 3),
  );
  const versions = new Set<unknown>();
  let isAcknowledged = false;
  const convert = async (_: World, process: SimulatedProcess) => {
    isAcknowledged = false;
    const log = await openLog(process);
    const cursor = log.cursor("orders", "billing");
    await cursor.consume();
    // Entries 5 and 6 stay pending, which only version 3 can record.
    await cursor.ack(7);
    isAcknowledged = true;
    await log.close();
  };
  await crashAtEachOperation(files, convert, async (crashed) => {
    const process = crashed.restart();
    versions.add((await inspectWalrus("/log", { fileSystem: process.fileSystem }))?.formatVersion);
    const log = await openLog(process);
    expect(await log.read("orders", 3)).toEqual(orders);
    const pending = (await log.cursor("orders", "billing").consume()).map(({ index }) => index);
    expect(isAcknowledged ? pending : pending.filter((index) => index !== 7)).toEqual([5, 6, 8, 9]);
    expect(await log.append("orders", encodeText("new"))).toBe(10);
  });
  expect([...versions]).toEqual([2, 3]);
});

// Otherwise an older release would restore a state without the newer kinds of entries.
it("raises the format of a backup's log objects with the cluster's version", () =>
  simulate(async (world) => {
    const recorded = readFixture("7c2178c4/hand-written-node-with-directory");
    let process = spawn(world, 1, new Map([...recorded, ...unpackMessages(recorded)]));
    for (const maxClusterVersion of [1, 2, 3, 4]) {
      process = process.restart();
      const stateMachine = handWrittenTable.create();
      const node = await startNode(
        process,
        { ...getNodeOptions(1, 1), backup: { destination: "/backup" } },
        { stateMachine, continuousBackup, maxClusterVersion },
      );
      await sleep(world, 5_000);
      // A command needs version 2.
      await node.revokeCertificate(`B${maxClusterVersion}`, { skipChecksum: true });
      await node.close();
      const disk = copyDisk(process);
      const names = [...disk.keys()].filter((path) => /^backup\/\d+\/log\//.test(path)).sort();
      expect(disk.get(names.at(-1) as string)?.[0]).toBe(maxClusterVersion);
    }
  }));

it("rejects a peer of format 1, and serves once that is converted too", () =>
  simulate(async (world) => {
    const files = readFixture("7c840acd/core-directories");
    const start = async (id: number, process: SimulatedProcess, more = {}) => {
      const dependencies = { stateMachine: keyValueStore(), ...more };
      return keyValueClient(await startNode(process, getNodeOptions(id, 2), dependencies));
    };
    const client = await start(1, spawn(world, 1, files));
    // Like the old build, this node announces no version above 1.
    const old = spawn(world, 2, files);
    await start(2, old, { maxClusterVersion: 1 });
    await expect(client.put("refused", encodeText("a"))).rejects.toMatchObject({
      outcome: "failed",
    });
    await start(2, old.restart());
    // Commands wait until the version has risen, which needs every member.
    const admin = connect(world);
    for (const learner of [3, 4]) await admin.remove(learner);
    await client.put("new", encodeText("a"));
    expect(await client.keys()).toEqual(["log", "new", "snapshot"]);
  }));

it("keeps the initial members of a directory that recorded only their number", () =>
  simulate(async (world) => {
    const files = readFixture("f45181ee/core-directories");
    const identities = [];
    for (const id of [1, 2]) {
      const process = spawn(world, id, files);
      await startNode(process, getNodeOptions(id, 2), { stateMachine: keyValueStore() });
      identities.push(JSON.parse(decodeText(copyDisk(process).get(`n${id}/node.json`))));
    }
    expect(identities).toMatchObject([{ bootstrapIds: [1, 2] }, { bootstrapSize: 2 }]);
  }));
