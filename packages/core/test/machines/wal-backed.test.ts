import { createSimulation, type World } from "@octopii/testing";
import { openWalrus, prepareWalrus, type Walrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import {
  counter,
  counterClient,
  keyValueClient,
  keyValueStore,
  type Node,
  Rejection,
  type Restorable,
  type StateMachine,
  type WalBacked,
  walBacked,
} from "../../src/index.js";
import {
  bytes,
  createIdentity,
  createTestNode,
  members,
  startCluster,
  text,
} from "../support/cluster.js";

beforeAll(() => prepareWalrus());

const at = (index: number) => ({ index, term: 1 });

function wal(world: World): Promise<Walrus> {
  const { fileSystem, scheduler } = world.process("lab");
  return openWalrus({ directory: "/own", segmentBytes: 64 * 1024 }, { fileSystem, scheduler });
}

async function reopen(world: World): Promise<{ machine: WalBacked; log: Walrus }> {
  const log = await wal(world);
  return { machine: await walBacked(counter(), log), log };
}

const shortQueue = { directory: "/own", maxRecordBytes: 25_000, maxQueuedBytes: 30_000 };

/** Creates a state machine that counts commands and ignores their contents. */
function tally(): Restorable {
  const inner = counter();
  return { ...inner, apply: (_command, context) => inner.apply(bytes("1"), context) };
}

const value = (machine: StateMachine): string | null => text(machine.query(new Uint8Array(0)));

describe("walBacked()", () => {
  it("restores the key-value store from its journal", async () => {
    const world = createSimulation({ seed: 1 });
    const log = await world.runUntilSettled(wal(world));
    const machine = await world.runUntilSettled(walBacked(keyValueStore(), log));
    const kv = keyValueClient({
      propose: async (command) => machine.apply(command, at(1)),
      query: async (request) => machine.query(request),
    });
    await kv.put("colour", bytes("green"));
    await world.runUntilSettled(machine.sync());
    const store = keyValueStore();
    await world.runUntilSettled(walBacked(store, log));
    expect(store.entries()).toEqual([["colour", bytes("green")]]);
  });

  it.each(["snapshot", "restore"])(
    "rejects a state machine without %s, which would apply commands twice on restart",
    async (method) => {
      const world = createSimulation({ seed: 1 });
      const made = wal(world).then((log) => walBacked({ ...counter(), [method]: undefined }, log));
      await expect(world.runUntilSettled(made)).rejects.toMatchObject({
        code: "OCTOPII_CORE_CONFIGURATION_INVALID",
      });
    },
  );

  it("compacts to a snapshot whose chunks exceed the maximum record size", async () => {
    const world = createSimulation({ seed: 2 });
    const { fileSystem, scheduler } = world.process("lab");
    const state = new Uint8Array(5 * 1024 * 1024).map((_, i) => i % 251);
    const large = (): Restorable => ({
      ...counter(),
      snapshot: async function* () {
        yield state;
      },
      restore: async (chunks) => {
        let length = 0;
        for await (const chunk of chunks) {
          if (Buffer.compare(chunk, state.subarray(length, length + chunk.length)) !== 0)
            throw new Error("the restored state differs");
          length += chunk.length;
        }
        if (length !== state.length) throw new Error(`${length} bytes`);
      },
    });
    const run = async (): Promise<void> => {
      const open = () =>
        openWalrus(
          { directory: "/own", maxRecordBytes: 2 * 1024 * 1024 },
          { fileSystem, scheduler },
        );
      const log = await open();
      const machine = await walBacked(large(), log);
      machine.apply(bytes("5"), at(1));
      await machine.compact?.(1);
      await log.close();
      const again = await open();
      expect((await walBacked(large(), again)).appliedIndex).toBe(1);
      await again.close();
    };
    await world.runUntilSettled(run());
  });

  it("restores its state, and does not journal replayed commands twice", async () => {
    const world = createSimulation({ seed: 1 });
    const run = async (): Promise<void> => {
      const first = await reopen(world);
      expect(text(first.machine.apply(bytes("5"), at(1)))).toBe("5");
      expect(() => first.machine.apply(bytes("many"), at(2))).toThrow(Rejection);
      first.machine.query(new Uint8Array(0));
      first.machine.apply(bytes("2"), at(3));
      await first.machine.sync();
      expect(first.log.count("state-machine")).toBe(2);
      await first.log.close();
      const { machine, log } = await reopen(world);
      expect([value(machine), machine.appliedIndex]).toEqual(["7", 3]);
      // When the node starts, Raft replays the log. The results must match the original ones,
      // because session retries depend on them.
      await machine.reset?.();
      expect([value(machine), machine.appliedIndex]).toEqual(["0", 0]);
      expect(text(machine.apply(bytes("5"), at(1)))).toBe("5");
      expect(() => machine.apply(bytes("many"), at(2))).toThrow(Rejection);
      expect(text(machine.apply(bytes("2"), at(3)))).toBe("7");
      await machine.sync();
      expect(log.count("state-machine")).toBe(2);
      expect(text(machine.apply(bytes("1"), at(4)))).toBe("8");
      await machine.sync();
      await log.close();
    };
    await world.runUntilSettled(run());
  });

  it("compacts to a snapshot and later commands, and ignores an unfinished snapshot", async () => {
    const world = createSimulation({ seed: 2 });
    const run = async (): Promise<void> => {
      const { machine, log } = await reopen(world);
      for (let i = 1; i <= 100; i++) machine.apply(bytes("1"), at(i));
      const compacted = machine.compact?.(100);
      for (let i = 101; i <= 110; i++) machine.apply(bytes("1"), at(i));
      await compacted;
      await machine.sync();
      expect(log.count("state-machine")).toBeLessThanOrEqual(13);
      await log.close();
      const second = await reopen(world);
      expect([value(second.machine), second.machine.appliedIndex]).toEqual(["110", 110]);
      // Simulate a crash in the middle of writing a snapshot.
      const { encodeRecord } = await import("../../src/machines/wal-backed/journal-record.js");
      await second.log.append("state-machine", encodeRecord("begin", 900));
      await second.log.append("state-machine", encodeRecord("chunk", 0, bytes("900")));
      second.machine.apply(bytes("1"), at(111));
      await second.machine.sync();
      await second.log.close();
      const third = await reopen(world);
      expect([value(third.machine), third.machine.appliedIndex]).toEqual(["111", 111]);
      await third.log.close();
    };
    await world.runUntilSettled(run());
  });

  it("does not duplicate a command applied while a lazy snapshot starts", async () => {
    const world = createSimulation({ seed: 6 });
    const run = async (): Promise<void> => {
      const log = await wal(world);
      const inner = counter();
      const lazily = function* () {
        yield* inner.snapshot() as Iterable<Uint8Array>;
      };
      const machine = await walBacked({ ...inner, snapshot: lazily }, log);
      machine.apply(bytes("1"), at(1));
      const compacted = machine.compact?.(1);
      machine.apply(bytes("10"), at(2));
      await compacted;
      await machine.sync();
      await log.close();
      const second = await reopen(world);
      expect([value(second.machine), second.machine.appliedIndex]).toEqual(["11", 2]);
      await second.log.close();
    };
    await world.runUntilSettled(run());
  });

  it("restores snapshots that are ahead of or behind its journal", async () => {
    const world = createSimulation({ seed: 3 });
    const run = async (): Promise<void> => {
      const ahead = await reopen(world);
      for (let i = 1; i <= 9; i++) ahead.machine.apply(bytes("10"), at(i));
      const chunks: Uint8Array[] = [];
      for await (const chunk of ahead.machine.snapshot?.() ?? []) chunks.push(chunk);
      await ahead.machine.sync();
      await ahead.log.truncateFront("state-machine", 10);
      await ahead.log.close();
      const again = async function* () {
        yield* chunks;
      };
      const behind = await reopen(world);
      behind.machine.apply(bytes("10"), at(1));
      await behind.machine.restore?.(again());
      expect([value(behind.machine), behind.machine.appliedIndex]).toEqual(["90", 9]);
      behind.machine.apply(bytes("1"), at(10));
      await behind.machine.restore?.(again());
      expect([value(behind.machine), behind.machine.appliedIndex]).toEqual(["90", 9]);
      behind.machine.apply(bytes("1"), at(10));
      await behind.machine.sync();
      await behind.log.close();
      const back = await reopen(world);
      expect([value(back.machine), back.machine.appliedIndex]).toEqual(["91", 10]);
      await back.log.close();
    };
    await world.runUntilSettled(run());
  });

  it("throws on the next command after its journal fails", async () => {
    const world = createSimulation({ seed: 4 });
    const run = async (): Promise<void> => {
      const { machine, log } = await reopen(world);
      await log.close();
      machine.apply(bytes("1"), at(1));
      await expect(machine.sync()).rejects.toMatchObject({ code: "OCTOPII_WALRUS_CLOSED" });
      expect(() => machine.apply(bytes("1"), at(2))).toThrow("journal has failed");
    };
    await world.runUntilSettled(run());
  });

  it("keeps commands and snapshots in order when another writer fills the WAL queue", async () => {
    const world = createSimulation({ seed: 5 });
    const { fileSystem, scheduler } = world.process("lab");
    const run = async (): Promise<void> => {
      const log = await openWalrus(shortQueue, { fileSystem, scheduler });
      const machine = await walBacked(tally(), log);
      const others = [log.append("other", new Uint8Array(20_000))];
      // The queue has room for the second command, but not for the first.
      machine.apply(new Uint8Array(20_000), at(1));
      machine.apply(new Uint8Array(1), at(2));
      await machine.sync();
      expect(value(await walBacked(tally(), log))).toBe("2");
      others.push(log.append("other", new Uint8Array(20_000)));
      machine.apply(new Uint8Array(20_000), at(3));
      const compacted = machine.compact?.(3);
      machine.apply(new Uint8Array(20_000), at(4));
      await Promise.all([...others, compacted, machine.sync()]);
      expect(value(await walBacked(tally(), log))).toBe("4");
      await log.close();
    };
    await world.runUntilSettled(run());
  });

  it("leaves no gap in the journal if a record fails for lack of disk space", async () => {
    const world = createSimulation({ seed: 5 });
    const { fileSystem, scheduler } = world.process("lab");
    const run = async (): Promise<void> => {
      const log = await openWalrus(
        { directory: "/own", segmentBytes: 64 * 1024, maxDiskBytes: 256 * 1024 },
        { fileSystem, scheduler },
      );
      const machine = await walBacked(tally(), log);
      for (let i = 0; i < 4; i++) await log.append("other", new Uint8Array(60_000));
      await log.truncateFront("other", 3);
      // The space being reclaimed is enough for the second command, but not for the first.
      machine.apply(new Uint8Array(200_000), at(1));
      machine.apply(new Uint8Array(1), at(2));
      await expect(machine.sync()).rejects.toMatchObject({ code: "OCTOPII_WALRUS_FULL" });
      expect((await walBacked(tally(), log)).appliedIndex).toBe(0);
    };
    await world.runUntilSettled(run());
  });

  it("replays each command with its original term", async () => {
    const world = createSimulation({ seed: 5 });
    const addingTerms = (inner = counter()): Restorable => ({
      ...inner,
      apply: (_, context) => inner.apply(bytes(`${context.term}`), context),
    });
    const run = async (): Promise<void> => {
      const log = await wal(world);
      const machine = await walBacked(addingTerms(), log);
      machine.apply(bytes(""), { index: 1, term: 2 ** 32 + 7 });
      await machine.sync();
      expect(value(await walBacked(addingTerms(), log))).toBe(String(2 ** 32 + 7));
    };
    await world.runUntilSettled(run());
  });

  it("does not compact after apply() threw or during a restore", async () => {
    const world = createSimulation({ seed: 5 });
    const inner = counter();
    const run = async (): Promise<void> => {
      const log = await wal(world);
      const apply: Restorable["apply"] = (command, context) => {
        const result = inner.apply(command, context);
        if (inner.value > 100) throw new TypeError("poison");
        return result;
      };
      const restore: Restorable["restore"] = async (chunks) => {
        inner.apply(bytes("1000"), at(0));
        await machine.compact?.(1);
        await inner.restore(chunks);
      };
      const machine: WalBacked = await walBacked({ ...inner, apply, restore }, log);
      const readJournaledValue = async () =>
        value(await machine.sync().then(() => walBacked(counter(), log)));
      machine.apply(bytes("1"), at(1));
      const [first, second] = [machine.snapshot?.(), machine.snapshot?.()];
      await machine.restore?.(first as AsyncIterable<Uint8Array>);
      expect.soft(await readJournaledValue()).toBe("1");
      expect(() => machine.apply(bytes("100"), at(2))).toThrow("poison");
      await machine.compact?.(1);
      expect(await readJournaledValue()).toBe("1");
      // The restore makes the state consistent again, and a Rejection keeps it so.
      await machine.restore?.(second as AsyncIterable<Uint8Array>);
      expect(() => machine.apply(bytes("many"), at(3))).toThrow(Rejection);
      await machine.compact?.(3);
      expect([await readJournaledValue(), log.bounds("state-machine").first]).toEqual(["1", 2]);
    };
    await world.runUntilSettled(run());
  });

  it("forwards every compact() call to the wrapped state machine", async () => {
    const world = createSimulation({ seed: 5 });
    const compactedIndexes: number[] = [];
    const run = async (): Promise<void> => {
      const machine = await walBacked(
        { ...counter(), compact: (index) => void compactedIndexes.push(index) },
        await wal(world),
      );
      await Promise.all([machine.compact?.(3), machine.compact?.(5)]);
    };
    await world.runUntilSettled(run());
    expect(compactedIndexes).toEqual([3, 5]);
  });

  it("applies back-pressure instead of halting while the WAL queue is full", async () => {
    const world = createSimulation({ seed: 7 });
    const { fileSystem, scheduler, disk } = world.process("lab");
    const log = await world.runUntilSettled(openWalrus(shortQueue, { fileSystem, scheduler }));
    const machine = await world.runUntilSettled(walBacked(tally(), log));
    const node = createTestNode(world.process("n1", createIdentity(1)), 1, machine, [], {
      members: members.slice(0, 1),
    });
    await world.runUntilSettled(node.start());
    await world.runUntil(() => node.isLeader);
    disk.stall(1_000);
    const proposals = Promise.all(
      Array.from({ length: 40 }, () => node.propose(new Uint8Array(20_000))),
    );
    await world.runFor(500);
    expect(node.status().commitIndex).toBeGreaterThan(40);
    expect(Number(value(machine))).toBeLessThan(20);
    expect((await world.runUntilSettled(proposals)).map(text)).toEqual(
      Array.from({ length: 40 }, (_, i) => String(i + 1)),
    );
    await world.runUntilSettled(machine.sync());
    expect([node.status().halted, log.count("state-machine")]).toEqual([null, 40]);
  });

  it("compacts together with the Raft log, and restores its state before startup", async () => {
    const overrides = { snapshotThreshold: 10, trailingEntries: 2 };
    const cluster = await startCluster(80, counter, overrides);
    const { world } = cluster;
    const machineOn = async (
      id: number,
    ): Promise<{ node: Node; machine: WalBacked; log: Walrus }> => {
      const process = world.process(`n${id}`);
      process.kill();
      const own = process.restart();
      const { fileSystem, scheduler } = own;
      const log = await world.runUntilSettled(
        openWalrus({ directory: "/own" }, { fileSystem, scheduler }),
      );
      const machine = await world.runUntilSettled(walBacked(counter(), log));
      return { node: createTestNode(own, id, machine, [], overrides), machine, log };
    };
    const all: { node: Node; machine: WalBacked; log: Walrus }[] = [];
    for (const { id } of members) all.push(await machineOn(id));
    await world.runUntilSettled(Promise.all(all.map(({ node }) => node.start())));
    await world.runUntil(() => all.some(({ node }) => node.isLeader));
    const [first, second] = all as [(typeof all)[0], (typeof all)[0]];
    const client = counterClient(second.node);
    for (let i = 0; i < 40; i++) await world.runUntilSettled(client.add(1));
    await world.runUntil(
      () => value(first.machine) === "40" && first.node.status().compactedIndex > 20,
    );
    await world.runFor(1_000);
    await world.runUntilSettled(first.machine.sync());
    expect(first.log.count("state-machine")).toBeLessThan(35);
    const again = await machineOn(1);
    // The state is available before the node has started.
    expect(value(again.machine)).toBe("40");
    await world.runUntilSettled(again.node.start());
    await world.runUntilSettled(client.add(2));
    await world.runUntil(() => value(again.machine) === "42");
  });
});

describe("a counter", () => {
  it("counts exactly on every replica, and rejects fractions and overflow", async () => {
    const machines = [counter(), counter(), counter()];
    let next = 0;
    const { world, leader, follower } = await startCluster(
      81,
      () => machines[next++] as StateMachine,
    );
    const client = counterClient(follower());
    expect(await world.runUntilSettled(client.add(5))).toBe(5);
    expect(await world.runUntilSettled(client.add(-7))).toBe(-2);
    for (const amount of [0.5, Number.NaN, 2 ** 53]) {
      await expect(world.runUntilSettled(client.add(amount))).rejects.toBeInstanceOf(Rejection);
    }
    await world.runUntilSettled(client.add(Number.MAX_SAFE_INTEGER));
    await expect(world.runUntilSettled(client.add(3))).rejects.toThrow("cannot hold");
    expect(await world.runUntilSettled(counterClient(leader()).value())).toBe(
      Number.MAX_SAFE_INTEGER - 2,
    );
    await world.runUntil(() =>
      machines.every((machine) => machine.value === Number.MAX_SAFE_INTEGER - 2),
    );
  });
});
