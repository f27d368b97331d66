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
import { bytes, identityOf, members, nodeIn, start, text } from "../support/cluster.js";

beforeAll(() => prepareWalrus());

const at = (index: number) => ({ index, term: 1 });

function wal(world: World): Promise<Walrus> {
  const { fileSystem, scheduler } = world.process("lab");
  return openWalrus({ directory: "/own", segmentBytes: 64 * 1024 }, { fileSystem, scheduler });
}

async function reopened(world: World): Promise<{ machine: WalBacked; log: Walrus }> {
  const log = await wal(world);
  return { machine: await walBacked(counter(), log), log };
}

const shortQueue = { directory: "/own", maxRecordBytes: 25_000, maxQueuedBytes: 30_000 };

/** Counts commands, whatever they say. */
function tally(): Restorable {
  const inner = counter();
  return { ...inner, apply: (_command, context) => inner.apply(bytes("1"), context) };
}

const value = (machine: StateMachine): string | null => text(machine.query(new Uint8Array(0)));

describe("a state machine with a log of its own", () => {
  it("takes the included key-value store, and brings it back", async () => {
    const world = createSimulation({ seed: 1 });
    const log = await world.runUntilSettled(wal(world));
    const machine = await world.runUntilSettled(walBacked(keyValueStore(), log));
    const kv = keyValueClient({
      propose: async (command) => machine.apply(command, at(1)),
      query: async (request) => machine.query(request),
    });
    await kv.put("colour", bytes("green"));
    await world.runUntilSettled(machine.flush());
    const store = keyValueStore();
    await world.runUntilSettled(walBacked(store, log));
    expect(store.entries()).toEqual([["colour", bytes("green")]]);
  });

  it.each(["snapshot", "restore"])(
    "refuses one without %s, which would have each command twice after a restart",
    async (method) => {
      const world = createSimulation({ seed: 1 });
      const made = wal(world).then((log) => walBacked({ ...counter(), [method]: undefined }, log));
      await expect(world.runUntilSettled(made)).rejects.toMatchObject({
        code: "OCTOPII_CORE_CONFIGURATION_INVALID",
      });
    },
  );

  it("is shortened to a snapshot whose chunks are longer than a record of its log may be", async () => {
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
            throw new Error("another state");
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

  it("comes back from it, and logs nothing twice", async () => {
    const world = createSimulation({ seed: 1 });
    const run = async (): Promise<void> => {
      const first = await reopened(world);
      expect(text(first.machine.apply(bytes("5"), at(1)))).toBe("5");
      expect(() => first.machine.apply(bytes("many"), at(2))).toThrow(Rejection);
      first.machine.query(new Uint8Array(0));
      first.machine.apply(bytes("2"), at(3));
      await first.machine.flush();
      expect(first.log.count("state-machine")).toBe(2);
      await first.log.close();
      const { machine, log } = await reopened(world);
      expect([value(machine), machine.appliedIndex]).toEqual(["7", 3]);
      // Its node starts, and Raft gives all of it again: whoever repeats a command of a session is
      // to hear the same as before.
      await machine.reset?.();
      expect([value(machine), machine.appliedIndex]).toEqual(["0", 0]);
      expect(text(machine.apply(bytes("5"), at(1)))).toBe("5");
      expect(() => machine.apply(bytes("many"), at(2))).toThrow(Rejection);
      expect(text(machine.apply(bytes("2"), at(3)))).toBe("7");
      await machine.flush();
      expect(log.count("state-machine")).toBe(2);
      expect(text(machine.apply(bytes("1"), at(4)))).toBe("8");
      await machine.flush();
      await log.close();
    };
    await world.runUntilSettled(run());
  });

  it("is shortened to a snapshot and what came after, also after a crash between the two", async () => {
    const world = createSimulation({ seed: 2 });
    const run = async (): Promise<void> => {
      const { machine, log } = await reopened(world);
      for (let i = 1; i <= 100; i++) machine.apply(bytes("1"), at(i));
      const compacted = machine.compact?.(100);
      for (let i = 101; i <= 110; i++) machine.apply(bytes("1"), at(i));
      await compacted;
      await machine.flush();
      expect(log.count("state-machine")).toBeLessThanOrEqual(13);
      await log.close();
      const second = await reopened(world);
      expect([value(second.machine), second.machine.appliedIndex]).toEqual(["110", 110]);
      // A snapshot that never came to its end counts for nothing.
      const { encodeRecord } = await import("../../src/machines/wal-backed/journal-record.js");
      await second.log.append("state-machine", encodeRecord("begin", 900));
      await second.log.append("state-machine", encodeRecord("chunk", 0, bytes("900")));
      second.machine.apply(bytes("1"), at(111));
      await second.machine.flush();
      await second.log.close();
      const third = await reopened(world);
      expect([value(third.machine), third.machine.appliedIndex]).toEqual(["111", 111]);
      await third.log.close();
    };
    await world.runUntilSettled(run());
  });

  it("counts nothing twice that comes while a snapshot begins, though a generator makes it", async () => {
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
      await machine.flush();
      await log.close();
      const second = await reopened(world);
      expect([value(second.machine), second.machine.appliedIndex]).toEqual(["11", 2]);
      await second.log.close();
    };
    await world.runUntilSettled(run());
  });

  it("keeps a snapshot that goes further than its log, and goes back to an earlier one", async () => {
    const world = createSimulation({ seed: 3 });
    const run = async (): Promise<void> => {
      const ahead = await reopened(world);
      for (let i = 1; i <= 9; i++) ahead.machine.apply(bytes("10"), at(i));
      const chunks: Uint8Array[] = [];
      for await (const chunk of ahead.machine.snapshot?.() ?? []) chunks.push(chunk);
      await ahead.machine.flush();
      await ahead.log.truncateFront("state-machine", 10);
      await ahead.log.close();
      const again = async function* () {
        yield* chunks;
      };
      const behind = await reopened(world);
      behind.machine.apply(bytes("10"), at(1));
      await behind.machine.restore?.(again());
      expect([value(behind.machine), behind.machine.appliedIndex]).toEqual(["90", 9]);
      behind.machine.apply(bytes("1"), at(10));
      await behind.machine.restore?.(again());
      expect([value(behind.machine), behind.machine.appliedIndex]).toEqual(["90", 9]);
      behind.machine.apply(bytes("1"), at(10));
      await behind.machine.flush();
      await behind.log.close();
      const back = await reopened(world);
      expect([value(back.machine), back.machine.appliedIndex]).toEqual(["91", 10]);
      await back.log.close();
    };
    await world.runUntilSettled(run());
  });

  it("throws at the next command when its log fails", async () => {
    const world = createSimulation({ seed: 4 });
    const run = async (): Promise<void> => {
      const { machine, log } = await reopened(world);
      await log.close();
      machine.apply(bytes("1"), at(1));
      await expect(machine.flush()).rejects.toMatchObject({ code: "OCTOPII_WALRUS_CLOSED" });
      expect(() => machine.apply(bytes("1"), at(2))).toThrow("journal has failed");
    };
    await world.runUntilSettled(run());
  });

  it("keeps the order of commands and snapshots when somebody else has filled its log's queue", async () => {
    const world = createSimulation({ seed: 5 });
    const { fileSystem, scheduler } = world.process("lab");
    const run = async (): Promise<void> => {
      const log = await openWalrus(shortQueue, { fileSystem, scheduler });
      const machine = await walBacked(tally(), log);
      const others = [log.append("other", new Uint8Array(20_000))];
      // There is room for the second, and not for the first.
      machine.apply(new Uint8Array(20_000), at(1));
      machine.apply(new Uint8Array(1), at(2));
      await machine.flush();
      expect(value(await walBacked(tally(), log))).toBe("2");
      others.push(log.append("other", new Uint8Array(20_000)));
      machine.apply(new Uint8Array(20_000), at(3));
      const compacted = machine.compact?.(3);
      machine.apply(new Uint8Array(20_000), at(4));
      await Promise.all([...others, compacted, machine.flush()]);
      expect(value(await walBacked(tally(), log))).toBe("4");
      await log.close();
    };
    await world.runUntilSettled(run());
  });

  it("leaves no gap where a record has waited for room on the disk in vain", async () => {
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
      // The room that is being given back is enough for the second, and not for the first.
      machine.apply(new Uint8Array(200_000), at(1));
      machine.apply(new Uint8Array(1), at(2));
      await expect(machine.flush()).rejects.toMatchObject({ code: "OCTOPII_WALRUS_FULL" });
      expect((await walBacked(tally(), log)).appliedIndex).toBe(0);
    };
    await world.runUntilSettled(run());
  });

  it("gives each command the term that it had", async () => {
    const world = createSimulation({ seed: 5 });
    const addingTerms = (inner = counter()): Restorable => ({
      ...inner,
      apply: (_, context) => inner.apply(bytes(`${context.term}`), context),
    });
    const run = async (): Promise<void> => {
      const log = await wal(world);
      const machine = await walBacked(addingTerms(), log);
      machine.apply(bytes(""), { index: 1, term: 2 ** 32 + 7 });
      await machine.flush();
      expect(value(await walBacked(addingTerms(), log))).toBe(String(2 ** 32 + 7));
    };
    await world.runUntilSettled(run());
  });

  it("is not shortened to a state that a throw has left half changed, or that is being replaced", async () => {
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
      const kept = async () => value(await machine.flush().then(() => walBacked(counter(), log)));
      machine.apply(bytes("1"), at(1));
      const [first, second] = [machine.snapshot?.(), machine.snapshot?.()];
      await machine.restore?.(first as AsyncIterable<Uint8Array>);
      expect.soft(await kept()).toBe("1");
      expect(() => machine.apply(bytes("100"), at(2))).toThrow("poison");
      await machine.compact?.(1);
      expect(await kept()).toBe("1");
      // Whole again, and a refusal leaves it so.
      await machine.restore?.(second as AsyncIterable<Uint8Array>);
      expect(() => machine.apply(bytes("many"), at(3))).toThrow(Rejection);
      await machine.compact?.(3);
      expect([await kept(), log.bounds("state-machine").first]).toEqual(["1", 2]);
    };
    await world.runUntilSettled(run());
  });

  it("passes every compaction on to what it wraps", async () => {
    const world = createSimulation({ seed: 5 });
    const told: number[] = [];
    const run = async (): Promise<void> => {
      const machine = await walBacked(
        { ...counter(), compact: (index) => void told.push(index) },
        await wal(world),
      );
      await Promise.all([machine.compact?.(3), machine.compact?.(5)]);
    };
    await world.runUntilSettled(run());
    expect(told).toEqual([3, 5]);
  });

  it("holds its node up while its log's queue is full, and does not halt", async () => {
    const world = createSimulation({ seed: 7 });
    const { fileSystem, scheduler, disk } = world.process("lab");
    const log = await world.runUntilSettled(openWalrus(shortQueue, { fileSystem, scheduler }));
    const machine = await world.runUntilSettled(walBacked(tally(), log));
    const node = nodeIn(world.process("n1", identityOf(1)), 1, machine, [], {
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
    await world.runUntilSettled(machine.flush());
    expect([node.status().halted, log.count("state-machine")]).toEqual([null, 40]);
  });

  it("serves a node, is compacted with Raft's log, and comes back with it", async () => {
    const tuning = { snapshotThreshold: 10, trailingEntries: 2 };
    const cluster = await start(80, counter, tuning);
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
      return { node: nodeIn(own, id, machine, [], tuning), machine, log };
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
    await world.runUntilSettled(first.machine.flush());
    expect(first.log.count("state-machine")).toBeLessThan(35);
    const again = await machineOn(1);
    // Before the node has started, and so before it has heard from anybody.
    expect(value(again.machine)).toBe("40");
    await world.runUntilSettled(again.node.start());
    await world.runUntilSettled(client.add(2));
    await world.runUntil(() => value(again.machine) === "42");
  });
});

describe("a counter", () => {
  it("counts on every replica, exactly, and refuses what it cannot hold", async () => {
    const machines = [counter(), counter(), counter()];
    let next = 0;
    const { world, leader, follower } = await start(81, () => machines[next++] as StateMachine);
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
