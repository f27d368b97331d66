import {
  createSimulation,
  type DiskImage,
  type SimulatedProcess,
  type World,
} from "@octopii/testing";
import { prepareWalrus, repairWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import {
  inspectNode,
  keyValueClient,
  keyValueStore,
  type Node,
  type RecoveryInfo,
  recoverCluster,
} from "../src/index.js";
import { bytes, nodeIn } from "./support/cluster.js";

beforeAll(() => prepareWalrus());

const members = [{ id: 9, address: "n9:7000" }];
const options = { id: 9, cluster: "test", directory: "/data", tickMs: 20, members };
/** Operations that leave the disk as it is. */
const harmless = new Set(["open", "read", "readDirectory", "size", "close", "lock"]);
const isLog = (path: string): boolean => path.endsWith(".wal");
const isSnapshot = (path: string): boolean => path.startsWith("/data/snapshots/");

/** The only member of its cluster, which is not running, and what is on its disk. */
class LoneNode {
  readonly world: World;
  process: SimulatedProcess;
  readonly #trailingEntries: number;

  constructor(world: World, trailingEntries: number) {
    this.world = world;
    this.#trailingEntries = trailingEntries;
    this.process = world.process("n9");
  }

  async run<Value>(use: (node: Node) => Promise<Value>): Promise<Value> {
    const node = nodeIn(this.process, 9, keyValueStore(), [], {
      members,
      trailingEntries: this.#trailingEntries,
    });
    await this.world.runUntilSettled(node.start());
    const value = await use(node);
    await this.world.runUntilSettled(node.close());
    this.restart();
    return value;
  }

  /** Key `at` comes to be in entry `at`. */
  async write(node: Node, from: number, to: number): Promise<void> {
    for (let at = from; at <= to; at++)
      await this.world.runUntilSettled(keyValueClient(node).put(`<${at}>`, bytes("value")));
  }

  /** The entries whose keys are there, after a start. */
  async kept(): Promise<number[]> {
    const keys = await this.run((node) =>
      this.world.runUntilSettled(keyValueClient(node).keys("")),
    );
    return keys.map((key) => Number(key.slice(1, -1))).sort((a, b) => a - b);
  }

  restart(): void {
    this.process.kill();
    this.process = this.process.restart();
  }

  /** Changes files, or takes them away, and has the log repaired. */
  async spoil(
    change: (path: string, content: Uint8Array) => Uint8Array | null,
  ): Promise<DiskImage> {
    const files = [...this.process.disk.durableImage()].map(
      ([path, content]) => [path, change(path, content.slice())] as const,
    );
    this.process.disk.restore(
      new Map(files.filter((file): file is [string, Uint8Array] => file[1] !== null)),
    );
    await this.world.runUntilSettled(repairWalrus("/data/log", {}, this.process));
    this.restart();
    return this.process.disk.durableImage();
  }

  survey(): Promise<RecoveryInfo> {
    return this.world.runUntilSettled(inspectNode(options, this.process));
  }

  async recover(): Promise<RecoveryInfo> {
    const found = await this.world.runUntilSettled(recoverCluster(options, this.process));
    this.restart();
    return found;
  }
}

/**
 * A node with the keys 2 to 31, and a snapshot of those up to 20. Its log begins with entry 13, or
 * keeps more if `trailingEntries` says so.
 */
async function compactedNode(seed: number, trailingEntries = 8): Promise<LoneNode> {
  const lone = new LoneNode(createSimulation({ seed }), trailingEntries);
  await lone.run(async (node) => {
    await lone.write(node, 2, 20);
    expect(await lone.world.runUntilSettled(node.snapshot())).toBe(20);
    await lone.write(node, 21, 31);
  });
  return lone;
}

const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, at) => from + at);

/** Flips a bit of the key in entry `at`. */
const damaging = (at: number) => (path: string, content: Uint8Array) => {
  const place = isLog(path) ? Buffer.from(content.buffer).lastIndexOf(`<${at}>`) : -1;
  if (place >= 0) content[place] = (content[place] ?? 0) ^ 1;
  return content;
};

describe("a log that a repair has cut, with a snapshot beside it", () => {
  it("goes on behind the snapshot where it ends before it, and what is written from then on stays", async () => {
    const lone = await compactedNode(421);
    await lone.spoil((path, content) =>
      isLog(path) ? content.subarray(0, Buffer.from(content.buffer).indexOf("<17>")) : content,
    );
    const found = await lone.survey();
    expect(found).toMatchObject({ lastIndex: 20, lastTerm: 1 });
    expect(await lone.recover()).toEqual(found);
    await lone.run((node) => lone.write(node, 101, 130));
    expect(await lone.kept()).toEqual([...range(2, 20), ...range(101, 130)]);
  });

  it("keeps its entries where the snapshot holds all that is missing before them", async () => {
    const lone = await compactedNode(422);
    await lone.spoil(damaging(17));
    expect(await lone.recover()).toMatchObject({ lastIndex: 31 });
    expect(await lone.kept()).toEqual(range(2, 31));
    await lone.run((node) => lone.write(node, 101, 103));
    expect(await lone.kept()).toEqual([...range(2, 31), ...range(101, 103)]);
  });

  it("keeps them also where they begin right behind the snapshot", async () => {
    const lone = await compactedNode(423);
    await lone.spoil(damaging(20));
    expect(await lone.recover()).toMatchObject({ lastIndex: 31 });
    expect(await lone.kept()).toEqual(range(2, 31));
  });

  it("gives them up where others are missing between the snapshot and them", async () => {
    const lone = await compactedNode(424);
    await lone.spoil(damaging(25));
    const found = await lone.survey();
    expect(found).toMatchObject({ lastIndex: 20, lastTerm: 1, commitIndex: 31 });
    expect(await lone.recover()).toEqual(found);
    await lone.run((node) => lone.write(node, 101, 130));
    expect(await lone.kept()).toEqual([...range(2, 20), ...range(101, 130)]);
  });

  it("is recovered by a second call where the first one failed, wherever that was", async () => {
    const lone = await compactedNode(425);
    const before = await lone.spoil(damaging(25));
    let failures = 0;
    const reasons: string[] = [];
    for (let skipped = 0; ; skipped++) {
      lone.process.disk.restore(before);
      let changes = 0;
      lone.process.disk.faults.hook = (operation) =>
        !harmless.has(operation) && changes++ >= skipped ? "EIO" : null;
      const first = await lone.recover().catch((error: unknown) => error);
      lone.process.disk.faults.hook = null;
      if (!(first instanceof Error)) break;
      reasons.push(first.message.startsWith("Could not close the log") ? "closing" : "recovering");
      failures++;
      lone.process.crash();
      lone.process = lone.process.restart();
      await lone.recover();
      expect(await lone.kept()).toEqual(range(2, 20));
    }
    expect(failures).toBeGreaterThan(20);
    // What went wrong first is told, though closing the log fails after it, too.
    expect(reasons.indexOf("closing")).toBeGreaterThan(reasons.lastIndexOf("recovering"));
    expect(await lone.kept()).toEqual(range(2, 20));
  });
});

describe("what nobody can go on with", () => {
  it.each([
    ["a log without its beginning", 431, damaging(17)],
    ["a log that was compacted", 432, (_: string, content: Uint8Array) => content],
  ])(
    "%s, and no snapshot: refused with the remedy, and nothing is changed",
    async (_what, seed, damage) => {
      const lone = await compactedNode(seed);
      const files = await lone.spoil((path, content) =>
        isSnapshot(path) ? null : damage(path, content),
      );
      for (const call of [() => lone.survey(), () => lone.recover()]) {
        await expect(call()).rejects.toMatchObject({
          code: "OCTOPII_RAFT_STORAGE_INCONSISTENT",
          message: expect.stringMatching(
            /starts after entry \d+, but no snapshot.+Use another survivor/,
          ),
        });
      }
      expect(lone.process.disk.durableImage().get("/data/node.json")).toEqual(
        files.get("/data/node.json"),
      );
    },
  );

  it("a damaged snapshot: refused until somebody takes it away", async () => {
    const lone = await compactedNode(433, 100);
    await lone.spoil((path, content) =>
      isSnapshot(path) ? content.fill(0, content.length / 2, content.length / 2 + 1) : content,
    );
    await expect(lone.recover()).rejects.toThrow(
      /Snapshot \/data\/snapshots\/.+ is corrupt .+ remove that snapshot/,
    );
    lone.restart();
    await lone.spoil((path, content) => (isSnapshot(path) ? null : content));
    expect(await lone.recover()).toMatchObject({ lastIndex: 31 });
    expect(await lone.kept()).toEqual(range(2, 31));
  });
});
