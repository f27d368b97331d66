import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { keyValueStore, recoverCluster, restoreBackup } from "../../../packages/core/src/index.ts";
import { createStoreNode } from "../../../packages/extensions/store/src/index.ts";
import { lmdbEngine } from "../../../packages/extensions/store-lmdb/src/index.ts";
import { startRaftServer } from "../../../packages/raft-server/src/index.ts";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.ts";
import { writeFiles } from "../../shared/files.ts";
import { encodeText, type Files, hashFiles, readFixture } from "../fixture.ts";
import { startTable, typedTable } from "../formats/nodes.ts";
import { defineLedger } from "../ledger.ts";
import {
  copyDisk,
  createRealTimeTransport,
  getDependencies,
  getNodeOptions,
  getSystem,
  simulate,
  spawn,
  startNode,
} from "../simulation.ts";

const filter = (files: Files, keep: (path: string) => boolean): Files =>
  new Map([...files].filter(([path]) => keep(path)));
const describeRefusal = (commit: string) =>
  new RegExp(`too old for this release. It is not damaged.*\\(commit ${commit} or earlier\\)`);

const startKeyValue = (process: SimulatedProcess) =>
  startNode(process, getNodeOptions(1, 2), { stateMachine: keyValueStore() });

function expectRefusal(files: Files, message: RegExp, use: (process: SimulatedProcess) => unknown) {
  return simulate(async (world) => {
    const process = spawn(world, 1, files);
    await expect(use(process)).rejects.toThrow(message);
    process.kill();
    // The restore marks its own directory, so that no node starts on it.
    const left = filter(copyDisk(process), (path) => !path.startsWith("restored/"));
    expect(left).toEqual(files);
  });
}

const snapshots = [
  ["e242a475", "b629e5de"],
  ["b629e5de", "b629e5de"],
  ["b5d97591", "b5d97591"],
];

it.each(snapshots)("refuses a node of %s, and names %s", (commit, named) =>
  expectRefusal(
    readFixture(`refused/${commit}/core-directories`),
    describeRefusal(named),
    startKeyValue,
  ),
);

it.each(snapshots)("refuses a backup file of %s, and names %s", (commit, named) =>
  expectRefusal(
    readFixture(`refused/${commit}/store-backup`),
    describeRefusal(named),
    (process) => {
      const options = { ...getNodeOptions(1, 1), directory: "/restored" };
      return restoreBackup("/ledger.backup", options, getSystem(process));
    },
  ),
);

it.each([
  ["e242a475", "snapshots", "b629e5de"],
  ["b629e5de", "snapshots", "b629e5de"],
  ["b5d97591", "snapshots", "b5d97591"],
  ["e242a475", "log", "e242a475"],
  ["b629e5de", "log", "b5d97591"],
  ["b5d97591", "log", "b5d97591"],
])("refuses an LMDB store of %s by its %s, and names %s", async (commit, part, named) => {
  const directory = createTestDirectory();
  const files = readFixture(`refused/${commit}/lmdb-directory`);
  writeFiles(
    directory,
    filter(files, (path) => part === "snapshots" || !path.startsWith("snapshots/")),
  );
  const before = hashFiles(directory);
  const node = createStoreNode(
    defineLedger(async () => undefined),
    { ...getNodeOptions(1, 1), directory, engine: lmdbEngine(), minFreeBytes: 0 },
    { transport: createRealTimeTransport() },
  );
  await expect(node.start()).rejects.toThrow(describeRefusal(named));
  expect(hashFiles(directory)).toBe(before);
});

it.each(["3d9e9909", "94fda2da"])(
  "refuses the log and snapshot of a typed node of %s",
  async (commit) => {
    for (const name of ["typed-log", "typed-snapshot"])
      await expectRefusal(
        readFixture(`refused/${commit}/${name}`),
        describeRefusal(commit),
        (process) => startTable(typedTable, process),
      );
  },
);

it.each(["/log", "/"])("refuses a Raft server's log without node.json in %s", (directory) =>
  expectRefusal(
    readFixture("refused/f45181ee/raft-server"),
    describeRefusal("f45181ee"),
    (process) =>
      startRaftServer(
        { cluster: "test", id: 1, directory, members: getNodeOptions(1, 1).members },
        { ...getDependencies(process), stateMachine: { apply: () => [] } },
      ),
  ),
);

it("refuses the first layout of node.json", () => {
  const identity = '{"format":1,"cluster":"test","nodeId":1,"disk":7,"founders":7,"peers":[]}\n';
  const files = new Map([["n1/node.json", encodeText(identity)]]);
  return expectRefusal(files, describeRefusal("2b1423d"), startKeyValue);
});

it.each(["log", "snapshots"])("does not quarantine format 1 with damaged %s", (folder) => {
  const files = readFixture("7c840acd/core-directories");
  for (const [path, bytes] of files)
    if (path.startsWith(`n1/${folder}/0`)) bytes.fill(255, 300, 310);
  return expectRefusal(files, /Cannot convert \/n1 from format 1.*7c840acd/, startKeyValue);
});

it("leaves the conversion to a start, and not to a forced recovery", () =>
  expectRefusal(
    readFixture("7c840acd/core-directories"),
    /Start and stop the node once/,
    (process) => recoverCluster(getNodeOptions(1, 2), getSystem(process)),
  ));
