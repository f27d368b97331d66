// The first start raises the format of a directory, and converts the backup that it continues.
import { join } from "node:path";
import { expect, it } from "vitest";
import {
  createNode,
  keyValueClient,
  keyValueStore,
  restoreBackup,
} from "../../../packages/core/src/index.js";
import { replayBackup } from "../../../packages/extensions/backup/src/index.js";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.js";
import {
  decodeText,
  encodeText,
  fixturesDirectory,
  readFiles,
  unpackMessages,
} from "../fixture.js";
import { handWrittenTable, listRecordedRows, startTable, typedTable } from "../formats/nodes.js";
import {
  copyDisk,
  getDependencies,
  getNodeOptions,
  getSystem,
  simulate,
  sleep,
  spawn,
} from "../simulation.js";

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

it.each([
  ["7c840acd/typed-node", 1, typedTable, undefined],
  ["7c840acd/hand-written-node-with-directory", 1, handWrittenTable, "/backup"],
  ["8f3eeb45/hand-written-node-with-directory", 2, handWrittenTable, "/backup"],
  ["7c2178c4/typed-node", 2, typedTable, undefined],
] as const)(
  "keeps %s through a crash at any file operation",
  async (name, format, table, backup) => {
    const recorded = readFiles(join(fixturesDirectory, name));
    const files = new Map([...recorded, ...(backup ? unpackMessages(recorded) : [])]);
    const rows = listRecordedRows(table, files);
    const formats = new Set<unknown>();
    for (let count = 0, isDone = false; !isDone; count++)
      await simulate(async (world) => {
        const first = spawn(world, 1, files).restart();
        isDone = await new Promise<boolean>((resolve, reject) => {
          startTable(
            table,
            stopAfter(first, count, () => resolve(false)),
            backup,
          )
            .then(async (node) => {
              await table.list(node);
              do await sleep(world, 500);
              while (node.status().clusterVersion === 1);
            })
            .then(() => resolve(true), reject);
        });
        first.crash();
        const disk = copyDisk(first);
        formats.add(JSON.parse(decodeText(disk.get("n1/node.json"))).format);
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

it("rejects a peer of format 1, and serves once that is converted too", () =>
  simulate(async (world) => {
    const files = readFiles(join(fixturesDirectory, "7c840acd/core-directories"));
    const start = async (id: number, process: SimulatedProcess, more = {}) => {
      const dependencies = { ...getDependencies(process), stateMachine: keyValueStore(), ...more };
      const node = createNode(getNodeOptions(id, 2), dependencies);
      await node.start();
      return keyValueClient(node);
    };
    const client = await start(1, spawn(world, 1, files));
    // Like the old build, this node announces no version above 1.
    const old = spawn(world, 2, files);
    await start(2, old, { maxClusterVersion: 1 });
    await expect(client.put("refused", encodeText("a"))).rejects.toMatchObject({
      outcome: "failed",
    });
    await start(2, old.restart());
    await client.put("new", encodeText("a"));
    expect(await client.keys()).toEqual(["log", "new", "snapshot"]);
  }));

it("keeps the initial members of a directory that recorded only their number", () =>
  simulate(async (world) => {
    const files = readFiles(join(fixturesDirectory, "f45181ee/core-directories"));
    const identities = [];
    for (const id of [1, 2]) {
      const process = spawn(world, id, files);
      const dependencies = { ...getDependencies(process), stateMachine: keyValueStore() };
      await createNode(getNodeOptions(id, 2), dependencies).start();
      identities.push(JSON.parse(decodeText(copyDisk(process).get(`n${id}/node.json`))));
    }
    expect(identities).toMatchObject([{ bootstrapIds: [1, 2] }, { bootstrapSize: 2 }]);
  }));
