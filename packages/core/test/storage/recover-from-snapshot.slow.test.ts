import {
  createSimulation,
  type DiskImage,
  type SimulatedProcess,
  type World,
} from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { type DumpedRecord, dumpWalrus, repairWalrus } from "@octopii/walrus/tools";
import { beforeAll, describe, expect, it } from "vitest";
import {
  inspectNode,
  keyValueClient,
  keyValueStore,
  type Node,
  type RecoveryInfo,
  recoverCluster,
} from "../../src/index.ts";
import type { EmbeddedNode } from "../../src/internal.ts";
import { bytes, createTestNode } from "../support/nodes.ts";

beforeAll(() => prepareWalrus());

const members = [{ id: 9, address: "n9:7000" }];
const options = { id: 9, cluster: "test", directory: "/data", tickMs: 20, members };
/** File system operations that do not modify the disk. */
const readOnlyOperations = new Set([
  "open",
  "read",
  "readDirectory",
  "size",
  "stat",
  "close",
  "lock",
]);
const isLog = (path: string): boolean => path.endsWith(".wal");
const isSnapshot = (path: string): boolean => path.startsWith("/data/snapshots/");

/** Returns the new content of a file, or null to delete it. */
type FileChange = (path: string, content: Uint8Array) => Uint8Array | null;

/** A stopped single-node cluster and its disk. */
class SingleNode {
  readonly world: World;
  process: SimulatedProcess;
  readonly #trailingEntries: number;

  constructor(world: World, trailingEntries: number) {
    this.world = world;
    this.#trailingEntries = trailingEntries;
    this.process = world.process("n9");
  }

  async run<Value>(use: (node: Node) => Promise<Value>): Promise<Value> {
    const node = createTestNode(this.process, 9, keyValueStore(), [], {
      members,
      trailingEntries: this.#trailingEntries,
    });
    await this.world.runUntilSettled(node.start());
    const value = await use(node);
    await this.world.runUntilSettled(node.close());
    this.restart();
    return value;
  }

  /** Writes the keys `from` to `to`. On a new node, key n is stored in log entry n. */
  async write(node: Node, from: number, to: number): Promise<void> {
    // `proposeAsLeader` does not retry, and needs the applied record of the cluster's version.
    await this.world.runUntil(() => node.isLeader && node.status().clusterVersion !== undefined);
    // A session would take an entry of its own.
    const kv = keyValueClient({
      propose: (command) => (node as EmbeddedNode).proposeAsLeader(command),
      query: (request) => node.query(request),
    });
    for (let at = from; at <= to; at++)
      await this.world.runUntilSettled(kv.put(`<${at}>`, bytes("value")));
  }

  /** Starts the node and returns the numbers of its keys. */
  async readKeys(): Promise<number[]> {
    const keys = await this.run((node) =>
      this.world.runUntilSettled(keyValueClient(node).keys("")),
    );
    return keys.map((key) => Number(key.slice(1, -1))).sort((a, b) => a - b);
  }

  restart(): void {
    this.process.kill();
    this.process = this.process.restart();
  }

  async repair(): Promise<void> {
    await this.world.runUntilSettled(repairWalrus("/data/log", {}, this.process));
    this.restart();
  }

  /** Starts and stops a damaged node, which must quarantine its files and not elect itself. */
  start(): Promise<void> {
    return this.run(async (node) => {
      await this.world.runFor(2_000);
      expect(node.status()).toMatchObject({ isRecovering: true, role: "follower" });
    });
  }

  async corruptAndRepair(change: FileChange): Promise<DiskImage> {
    this.corrupt(change);
    await this.repair();
    return this.process.disk.durableImage();
  }

  corrupt(change: FileChange): void {
    const files = [...this.process.disk.durableImage()].map(
      ([path, content]) => [path, change(path, content.slice())] as const,
    );
    this.process.disk.restore(
      new Map(files.filter((file): file is [string, Uint8Array] => file[1] !== null)),
    );
  }

  inspect(): Promise<RecoveryInfo> {
    return this.world.runUntilSettled(inspectNode(options, this.process));
  }

  async recover(): Promise<RecoveryInfo> {
    const found = await this.world.runUntilSettled(recoverCluster(options, this.process));
    this.restart();
    return found;
  }
}

/**
 * Creates a node with the keys 2 to 31 and a snapshot at index 20. With the default
 * `trailingEntries`, its log starts at entry 13.
 */
async function createCompactedNode(seed: number, trailingEntries = 8): Promise<SingleNode> {
  const single = new SingleNode(createSimulation({ seed }), trailingEntries);
  await single.run(async (node) => {
    await single.write(node, 2, 20);
    expect(await single.world.runUntilSettled(node.snapshot())).toBe(20);
    await single.write(node, 21, 31);
  });
  return single;
}

const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, at) => from + at);

/** Returns a file change that flips a bit of the key in entry `at`. */
const corruptEntry = (at: number) => (path: string, content: Uint8Array) => {
  const place = isLog(path) ? Buffer.from(content.buffer).lastIndexOf(`<${at}>`) : -1;
  if (place >= 0) content[place] = (content[place] ?? 0) ^ 1;
  return content;
};

describe("recovery from a repaired log and a snapshot", () => {
  it("continues from the snapshot if the log ends before it, and keeps later writes", async () => {
    const single = await createCompactedNode(421);
    await single.corruptAndRepair((path, content) =>
      isLog(path) ? content.subarray(0, Buffer.from(content.buffer).indexOf("<17>")) : content,
    );
    const found = await single.inspect();
    expect(found).toMatchObject({ lastIndex: 20, lastTerm: 1 });
    expect(await single.recover()).toEqual(found);
    await single.run((node) => single.write(node, 101, 130));
    expect(await single.readKeys()).toEqual([...range(2, 20), ...range(101, 130)]);
  });

  it("keeps the log entries if the snapshot covers the gap before them", async () => {
    const single = await createCompactedNode(422);
    await single.corruptAndRepair(corruptEntry(17));
    expect(await single.recover()).toMatchObject({ lastIndex: 31 });
    expect(await single.readKeys()).toEqual(range(2, 31));
    await single.run((node) => single.write(node, 101, 103));
    expect(await single.readKeys()).toEqual([...range(2, 31), ...range(101, 103)]);
  });

  it("keeps the log entries if they start immediately after the snapshot", async () => {
    const single = await createCompactedNode(423);
    await single.corruptAndRepair(corruptEntry(20));
    expect(await single.recover()).toMatchObject({ lastIndex: 31 });
    expect(await single.readKeys()).toEqual(range(2, 31));
  });

  it("keeps the entries between the snapshot and a later gap", async () => {
    const single = await createCompactedNode(424);
    await single.corruptAndRepair(corruptEntry(25));
    const found = await single.inspect();
    expect(found).toMatchObject({ lastIndex: 24, lastTerm: 1, commitIndex: 31 });
    expect(await single.recover()).toEqual(found);
    await single.run((node) => single.write(node, 101, 130));
    expect(await single.readKeys()).toEqual([...range(2, 24), ...range(101, 130)]);
  });

  it.each(["repair", "start"] as const)(
    "succeeds on a retry after a crash at any step that follows a %s",
    { timeout: 120_000 },
    async (step) => {
      const single = await createCompactedNode(425);
      single.corrupt(corruptEntry(25));
      await single[step]();
      const before = single.process.disk.durableImage();
      let failures = 0;
      const reasons = new Set<string>();
      for (let skipped = 0; ; skipped++) {
        single.process.disk.restore(before);
        let changes = 0;
        single.process.disk.faults.hook = (operation) =>
          !readOnlyOperations.has(operation) && changes++ >= skipped ? "EIO" : null;
        const first = await single.recover().catch((error: unknown) => error);
        single.process.disk.faults.hook = null;
        if (!(first instanceof Error)) break;
        const hasFailedTwice = changes > skipped + 1;
        if (hasFailedTwice)
          reasons.add(
            first.message.startsWith("Could not close the log") ? "closing" : "recovering",
          );
        failures++;
        single.process.crash();
        single.process = single.process.restart();
        await single.recover();
        expect(await single.readKeys()).toEqual(range(2, 24));
      }
      expect(failures).toBeGreaterThan(20);
      // The original error is reported, even though closing the log then fails too.
      expect([...reasons]).toEqual(["recovering"]);
      expect(await single.readKeys()).toEqual(range(2, 24));
    },
  );
});

describe("recovery from a damaged log", () => {
  const orders = [
    [],
    ["repair"],
    ["repair", "repair"],
    ["start"],
    ["start", "start", "repair"],
    ["repair", "start"],
    ["inspect", "start"],
  ] as const;

  it.each(orders.map((steps) => [steps]))(
    "keeps the same entries after the steps %j",
    async (steps) => {
      for (const [damaged, lastIndex] of [
        [17, 31],
        [25, 24],
      ] as const) {
        const single = await createCompactedNode(426);
        single.corrupt(corruptEntry(damaged));
        for (const step of steps) await single[step]();
        const found = await single.inspect();
        expect(found).toMatchObject({ lastIndex, salvage: { lastWrittenIndex: 31 } });
        expect(await single.recover()).toEqual(found);
        await single.recover();
        expect(await single.readKeys()).toEqual(range(2, lastIndex));
      }
    },
  );

  it("keeps every usable entry and the term, wherever a bit flips", {
    timeout: 120_000,
  }, async () => {
    const single = new SingleNode(createSimulation({ seed: 427 }), 0);
    await single.run(async (node) => {
      await single.write(node, 2, 3);
      await single.world.runUntilSettled(node.snapshot());
    });
    // Entries 4 and 7 start the terms 2 and 3.
    await single.run((node) => single.write(node, 5, 6));
    await single.run((node) => single.write(node, 8, 9));
    const image = single.process.disk.durableImage();
    const [path, content] = [...image].find(([name]) => isLog(name)) as [string, Uint8Array];
    const records: DumpedRecord[] = [];
    await single.world.runUntilSettled(
      dumpWalrus("/data/log", (record) => records.push(record), {}, single.process),
    );
    const needed = records.filter(
      ({ topic, type, index }) => topic.endsWith("entries") && type === "append" && index > 3,
    );
    expect(needed).toHaveLength(6);
    // The step is shorter than any header or record.
    for (let at = 0; at < content.length; at += 19) {
      single.process.disk.restore(
        new Map(image).set(path, content.with(at, (content[at] ?? 0) ^ 1)),
      );
      const hit = needed.find(({ offset, bytes: size }) => at >= offset && at < offset + 24 + size);
      const lastIndex = (hit?.index ?? 10) - 1;
      if (at % 2 === 1) await single.repair();
      expect(await single.recover(), `at ${at}`).toMatchObject({ lastIndex });
      expect(await single.inspect(), `at ${at}`).toMatchObject({ lastTerm: 4 });
      expect(await single.readKeys()).toEqual([2, 3, 5, 6, 8, 9].filter((key) => key <= lastIndex));
    }
  });

  it.each([
    ["repair", "/data/state-backup-1"],
    ["start", "/data/quarantine/1/state"],
  ] as const)("after a %s, keeps the state's files in %s", async (step, folder) => {
    const single = await createCompactedNode(430);
    single.corrupt(corruptEntry(25));
    const { disk } = single.process;
    const rows = Uint8Array.of(1, 2, 3);
    disk.restore(new Map(disk.durableImage()).set("/data/state/tables/rows.db", rows));
    await single[step]();
    for (const call of ["inspect", "recover", "recover"] as const)
      expect((await single[call]()).stateBackups).toEqual([folder]);
    await single.readKeys();
    const files = [...disk.durableImage()].filter(([path]) => path.endsWith(".db"));
    expect(files).toEqual([[`${folder}/tables/rows.db`, rows]]);
  });

  it("keeps the entries before a zeroed region that held several of them", async () => {
    const single = await createCompactedNode(428);
    single.corrupt((path, content) => {
      const find = (key: string): number => Buffer.from(content).indexOf(key);
      return isLog(path) ? content.fill(0, find("<25>"), find("<28>")) : content;
    });
    await single.recover();
    expect(await single.readKeys()).toEqual(range(2, 24));
  });
});

describe("recovery with both a log and a quarantined one", () => {
  /** The quarantined log is usable up to entry 24, and the node's own up to `lastIndex`. */
  async function createWithBoth(lastIndex: number): Promise<SingleNode> {
    const single = await createCompactedNode(429);
    const intact = [...single.process.disk.durableImage()];
    single.corrupt(corruptEntry(25));
    await single.start();
    const own = intact
      .filter(([path]) => isSnapshot(path) || path.startsWith("/data/log/"))
      .map(
        ([path, content]) => [path, corruptEntry(lastIndex + 1)(path, content.slice())] as const,
      );
    single.process.disk.restore(new Map([...single.process.disk.durableImage(), ...own]));
    await single.repair();
    return single;
  }

  it.each([
    [22, "/data/quarantine/1", 24],
    [28, "/data", 28],
  ])("with its own log ending at %i, uses %s", async (own, source, lastIndex) => {
    const single = await createWithBoth(own);
    expect(await single.recover()).toMatchObject({ lastIndex, salvage: { source } });
    expect(await single.readKeys()).toEqual(range(2, lastIndex));
  });

  it("reports a folder that it skips because of a corrupt snapshot", async () => {
    const single = await createWithBoth(22);
    single.corrupt((path, content) =>
      path.includes("/1/snapshots/") ? content.fill(0xee, 20, 24) : content,
    );
    expect((await single.inspect()).salvage?.otherLosses).toEqual([
      expect.stringMatching(/quarantine\/1 is unusable: .+ move that snapshot/),
    ]);
  });
});

describe("unrecoverable data", () => {
  it.each([
    ["a log with a missing prefix", 431, corruptEntry(17)],
    ["a compacted log", 432, (_: string, content: Uint8Array) => content],
  ])(
    "rejects %s without a snapshot, and leaves node.json unchanged",
    async (_what, seed, corrupt) => {
      const single = await createCompactedNode(seed);
      const files = await single.corruptAndRepair((path, content) =>
        isSnapshot(path) ? null : corrupt(path, content),
      );
      for (const call of [() => single.inspect(), () => single.recover()]) {
        await expect(call()).rejects.toMatchObject({
          code: "OCTOPII_RAFT_STORAGE_INCONSISTENT",
          message: expect.stringMatching(
            /starts after entry \d+, but no snapshot.+Use another survivor/,
          ),
        });
      }
      expect(single.process.disk.durableImage().get("/data/node.json")).toEqual(
        files.get("/data/node.json"),
      );
    },
  );

  it("rejects a corrupt snapshot until it is deleted", async () => {
    const single = await createCompactedNode(433, 100);
    await single.corruptAndRepair((path, content) =>
      isSnapshot(path) ? content.fill(0xee, content.length / 2, content.length / 2 + 1) : content,
    );
    await expect(single.recover()).rejects.toThrow(
      /Snapshot \/data\/snapshots\/.+ is corrupt .+ move that snapshot/,
    );
    single.restart();
    await single.corruptAndRepair((path, content) => (isSnapshot(path) ? null : content));
    expect(await single.recover()).toMatchObject({ lastIndex: 31 });
    expect(await single.readKeys()).toEqual(range(2, 31));
  });
});
