import { createRpc } from "@octopii/rpc";
import { createCluster, members } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import {
  keyValueStore,
  type NodeOptions,
  recoverCluster,
  type StateMachine,
} from "../../src/index.ts";
import { proposeMethod } from "../../src/protocol/methods.ts";
import { bytes, text } from "../support/nodes.ts";
import { encodeSessionCommand } from "../support/session-command.ts";

/** A list of commands on a disk that survives crashes, with counters for the current run. */
class Disk {
  rows: string[] = [];
  checkpoint: Uint8Array | null = null;
  applies = 0;
  rebuilds = 0;
  /** Awaited before each commit. */
  delay: () => Promise<void> = async () => undefined;
  onRestore: () => Promise<void> = async () => undefined;

  createMachine(): StateMachine {
    let rows: string[] = [];
    this.applies = this.rebuilds = 0;
    return {
      apply: (command) => {
        this.applies++;
        const length = rows.push(text(command.subarray(0, 20)) ?? "");
        if (text(command) === "poison") throw new Error("poisoned");
        return bytes(String(length));
      },
      query: () => bytes(rows.join()),
      snapshot: () => [bytes(JSON.stringify(rows))],
      restore: async (chunks) => {
        this.rebuilds++;
        this.rows = ["partial"];
        await this.onRestore();
        let json = "";
        for await (const chunk of chunks) json += text(chunk);
        rows = JSON.parse(json);
      },
      reset: () => {
        this.rebuilds++;
        rows = [];
        this.rows = [];
      },
      persistence: {
        concurrent: true,
        open: async () => {
          rows = [...this.rows];
          return this.checkpoint;
        },
        persist: async (checkpoint) => {
          const committed = { rows: [...rows], checkpoint };
          await this.delay();
          Object.assign(this, committed);
        },
        close: async () => undefined,
      },
    };
  }
}

const never = (): Promise<void> => new Promise(() => undefined);

const frequentSnapshots = { snapshotThreshold: 10, trailingEntries: 2 };

async function setUp(seed = 1, options: Partial<NodeOptions> = frequentSnapshots) {
  const disks = [0, 1, 2, 3, 4].map(() => new Disk());
  const disk = (id: number): Disk => disks[id] as Disk;
  const dependencies = (id: number) => ({ stateMachine: disk(id).createMachine() });
  const cluster = createCluster(keyValueStore, { seed, options, dependencies });
  const { world } = cluster;
  await cluster.start(1, 2, 3);
  const written: string[] = [];
  const write = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const row = `row ${written.length}`;
      await world.runUntilSettled((await cluster.elect()).propose(bytes(row)));
      written.push(row);
    }
  };
  const expectRows = async (id: number): Promise<void> =>
    expect(text(await world.runUntilSettled(cluster.node(id).query(bytes(""))))).toBe(
      written.join(),
    );
  const leader = await cluster.elect();
  const follower = (leader.status().id % 3) + 1;
  /** Restarts nodes from a checkpoint of everything applied so far. */
  const resume = async (...ids: number[]): Promise<void> => {
    await world.runFor(500);
    cluster.crash(...ids);
    await cluster.start(...ids);
    for (const id of ids) expect(disk(id)).toMatchObject({ applies: 0, rebuilds: 0 });
  };
  /** Corrupts `row 3` in the first file that has it and whose name ends with `suffix`. */
  const corrupt = (id: number, suffix: string): void => {
    const files = world.process(`n${id}`).disk;
    // The image still has the files whose deletion is not durable yet.
    const existing = [...cluster.image(id)].filter(([name]) => files.readCached(name) !== null);
    const [path, content] =
      existing.find(
        ([name, data]) => name.endsWith(suffix) && Buffer.from(data).includes("row 3"),
      ) ?? expect.fail(`no ${suffix} file has the row`);
    files.flipByte(path, Buffer.from(content).indexOf("row 3"));
  };
  return { cluster, world, disk, write, expectRows, resume, corrupt, leader, follower };
}

it("resumes with its members and sessions, without restoring or applying anything", async () => {
  const { cluster, world, disk, write, leader, follower } = await setUp();
  const session = await world.runUntilSettled(leader.openSession());
  await write(21);
  await cluster.join(4);
  await world.runFor(500);
  const { appliedIndex } = cluster.node(follower).status();
  cluster.crash(follower);
  await cluster.start(follower);
  const restarted = cluster.node(follower);
  expect(restarted.status().appliedIndex).toBe(appliedIndex);
  expect(restarted.membership()).toEqual(
    leader.membership().map((member) => ({ ...member, matchIndex: null })),
  );
  await world.runUntilSettled(session.propose(bytes("last")));
  expect(text(await world.runUntilSettled(restarted.query(bytes(""))))).toMatch(/row 20,last$/);
  expect(disk(follower)).toMatchObject({ applies: 1, rebuilds: 0 });
});

it("does not read the snapshot's data when it resumes", async () => {
  const { cluster, world, disk, write, expectRows, resume, corrupt, follower } = await setUp();
  await write(20);
  await world.runFor(500);
  corrupt(follower, ".snapshot");
  await resume(follower);
  await expectRows(follower);
  expect(cluster.logs.join()).not.toContain("quarantined");
  // A start that needs the snapshot finds the corruption.
  cluster.crash(follower);
  disk(follower).checkpoint = null;
  await cluster.start(follower);
  expect(cluster.logs.join()).toContain("quarantined");
});

it("skips the applied entries at a restart, until a read finds one corrupt", async () => {
  const { cluster, world, write, expectRows, resume, corrupt, follower } = await setUp(1, {
    tuning: { logSegmentBytes: 4096 },
  });
  await write(60);
  await world.runFor(500);
  corrupt(follower, ".wal");
  await resume(follower);
  await expectRows(follower);
  expect(cluster.logs.join()).not.toContain("quarantined");
  const node = cluster.node(follower);
  await expect(world.runUntilSettled(node.logEntries(1))).rejects.toThrow(/corrupt/i);
  expect(cluster.logs.join()).toContain("The log is corrupt; the next start quarantines it");
  await world.runUntilSettled(node.close());
  cluster.crash(follower);
  await cluster.start(follower);
  expect(cluster.logs.join()).toContain("quarantined");
  await world.runFor(2_000);
  await expectRows(follower);
});

it("keeps the members of the skipped entries across several restarts", async () => {
  const { cluster, write, resume, leader, follower } = await setUp(1, {});
  await cluster.join(4);
  for (let round = 0; round < 2; round++) {
    await write(3);
    await resume(follower);
    expect(cluster.node(follower).membership()).toEqual(
      leader.membership().map((member) => ({ ...member, matchIndex: null })),
    );
  }
});

it("deduplicates a session's retry after resuming", async () => {
  const { cluster, world, disk, resume, leader } = await setUp(1, {});
  const session = await world.runUntilSettled(leader.openSession());
  const command = bytes("once");
  expect(text(await world.runUntilSettled(session.propose(command)))).toBe("1");
  await resume(1, 2, 3);
  const { id } = await cluster.elect();
  // The same envelope, as a client would resend it after a lost response.
  const retry = {
    session: session.id,
    sequence: 1,
    lowestPendingSequence: 1,
    position: 1,
    command,
  };
  const { transport, clock, scheduler } = world.process("client");
  const connection = await world.runUntilSettled(transport.connect(`n${id}:7000`));
  const client = createRpc({ clock, scheduler }).client(connection);
  const sent = client.call(proposeMethod, encodeSessionCommand(retry), { timeoutMs: 10_000 });
  expect(text(await world.runUntilSettled(sent))).toBe("1");
  await world.runFor(500);
  for (const id of [1, 2, 3]) expect(disk(id)).toMatchObject({ applies: 0, rows: ["once"] });
});

it("omits an entry skipped before a restart when it rolls back for another", async () => {
  const { cluster, world, write, expectRows, resume } = await setUp(1, {});
  for (let round = 0; round < 2; round++) {
    await write(2);
    const leader = await cluster.elect();
    await expect(world.runUntilSettled(leader.propose(bytes("poison")))).rejects.toThrow("poison");
    await world.runUntilSettled(leader.skipEntry(leader.status().halted?.index ?? 0));
    await resume(1, 2, 3);
  }
  for (const id of [1, 2, 3]) await expectRows(id);
});

it("persists the last commands when the node closes", async () => {
  const { world, disk, write, leader } = await setUp();
  await write(3);
  await world.runUntilSettled(leader.close());
  expect(disk(leader.status().id).rows).toHaveLength(3);
});

it.each([1, 2, 3, 4])("applies each command once across random crashes (seed %i)", async (seed) => {
  const { cluster, world, disk, write, expectRows } = await setUp(seed);
  for (const id of [1, 2, 3])
    disk(id).delay = () =>
      new Promise((resolve) => void world.process(`n${id}`).scheduler.setTimer(30, resolve));
  for (let round = 1; round <= 8; round++) {
    const id = ((round * seed) % 3) + 1;
    await write((round * 5 + seed) % 7);
    await world.runFor((round * seed * 37) % 150);
    cluster.crash(id);
    await write((round * seed * 11) % 16);
    await cluster.start(id);
  }
  for (const id of [1, 2, 3]) await expectRows(id);
});

it("does not compact the log past the persisted state", async () => {
  const { cluster, world, disk, write, follower, leader } = await setUp();
  disk(follower).delay = never;
  await write(25);
  await world.runFor(300);
  expect(leader.status().snapshotIndex).toBeGreaterThan(0);
  expect(cluster.node(follower).status().snapshotIndex).toBe(0);
});

it("pauses applying while the disk is behind", async () => {
  const { world, disk, follower, leader } = await setUp();
  disk(follower).delay = never;
  for (let i = 0; i < 14; i++)
    await world.runUntilSettled(leader.propose(new Uint8Array(512 * 1024)));
  await world.runFor(300);
  expect(disk(follower).applies).toBeLessThan(12);
});

it("rebuilds the state after a crash during a snapshot install", async () => {
  const { cluster, world, disk, write, expectRows, follower } = await setUp();
  await write(3);
  await world.runFor(300);
  cluster.crash(follower);
  await write(40);
  disk(follower).onRestore = never;
  void cluster.create(follower).start();
  await world.runUntil(() => disk(follower).rows[0] === "partial");
  expect(disk(follower).checkpoint).toHaveLength(0);
  cluster.crash(follower);
  disk(follower).onRestore = async () => undefined;
  await cluster.start(follower);
  await expectRows(follower);
});

it("stops the node with the cause if persist() fails", async () => {
  const { cluster, world, disk, write, follower } = await setUp();
  const error = new Error("ENOSPC");
  const stops: unknown[] = [];
  cluster.node(follower).events.on("node:stopped", (event) => stops.push(event.error));
  disk(follower).delay = () => Promise.reject(error);
  await write(1);
  await world.runUntil(() => stops.length > 0);
  expect(stops).toEqual([error]);
});

it("never persists the half-modified state of a halted replica", async () => {
  const { cluster, world, disk, write, expectRows, leader, follower } = await setUp();
  await write(2);
  await expect(world.runUntilSettled(leader.propose(bytes("poison")))).rejects.toThrow("poisoned");
  await world.runFor(500);
  expect(disk(follower).rows).not.toContain("poison");
  await world.runUntilSettled(leader.skipEntry(leader.status().halted?.index ?? 0));
  await world.runFor(500);
  cluster.crash(follower);
  await cluster.start(follower);
  await expectRows(follower);
});

it.each(["wiped", "quarantined", "foreign", "corrupt", "ahead"])(
  "does not trust the checkpoint of a %s directory",
  async (kind) => {
    const { cluster, world, disk, write, expectRows, leader, follower } = await setUp();
    await write(2);
    const older = cluster.image(follower);
    await write(3);
    await world.runFor(300);
    cluster.crash(follower);
    const own = disk(follower);
    own.rows = ["wrong"];
    if (kind === "foreign") own.checkpoint = disk(leader.status().id).checkpoint;
    if (kind === "corrupt") own.checkpoint?.fill(9, 30, 31);
    if (kind === "ahead") world.process(`n${follower}`).disk.restore(older);
    if (kind === "wiped") cluster.tamper(follower, (image) => image.clear());
    if (kind === "quarantined")
      cluster.tamper(follower, (image) => image.set("/data/node.json", bytes("damaged")));
    await cluster.start(follower);
    await world.runFor(2_000);
    await expectRows(follower);
    if (kind === "ahead") expect(cluster.logs.join()).toContain("quarantined");
  },
);

it("rebuilds the state after recoverCluster()", async () => {
  const { cluster, world, disk, write, expectRows } = await setUp();
  await write(15);
  await world.runFor(300);
  cluster.crash(1, 2, 3);
  disk(1).rows = ["wrong"];
  const { fileSystem, clock, scheduler, random } = world.process("n1").restart();
  const options = { id: 1, cluster: "test", directory: "/data", members };
  await world.runUntilSettled(recoverCluster(options, { fileSystem, clock, scheduler, random }));
  cluster.crash(1);
  await cluster.start(1);
  await expectRows(1);
});

it("counts the log's bytes toward snapshotBytes across restarts", async () => {
  const options = { snapshotThreshold: 0, snapshotBytes: 10_000, trailingEntries: 0 };
  const { cluster, world, resume } = await setUp(1, options);
  for (let restarts = 0; restarts < 4; restarts++) {
    await resume(1, 2, 3);
    await world.runUntilSettled((await cluster.elect()).propose(new Uint8Array(3_000).fill(65)));
  }
  await world.runFor(1_000);
  expect([...cluster.image(1).keys()].filter((name) => name.endsWith(".snapshot"))).toHaveLength(1);
});
