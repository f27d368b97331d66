import { createCluster, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { type NodeOptions, Rejection, type StateMachine } from "../../src/index.ts";
import { MachineLock } from "../../src/replication/machine-lock.ts";
import { counter } from "../support/counter.ts";
import { bytes, text } from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

type Sleep = (ms: number) => Promise<void>;

/** Enough for a state machine that rejects a command before it writes. */
const noSavepoints = {
  savepoint: () => undefined,
  rollbackToSavepoint: () => undefined,
  releaseSavepoint: () => undefined,
};

/** A counter with transactions, in which every call takes time. It records calls that overlap. */
class Database {
  value = 0;
  committed = 0;
  commits = 0;
  rollbacks = 0;
  queries = 0;
  isOpen = false;
  readonly overlaps: string[] = [];

  createMachine(sleep: Sleep): StateMachine {
    const check = (method: string, isExclusive: boolean): void => {
      if (this.isOpen || (isExclusive && this.queries > 0)) this.overlaps.push(method);
    };
    const load = (value: number): void => {
      check("restore", true);
      this.value = this.committed = value;
    };
    return {
      apply: async (command) => {
        if (text(command) === "reject") throw new Rejection("no");
        const value = this.value;
        await sleep(text(command) === "hang" ? 50_000 : 1);
        this.value = value + 1;
        if (text(command) === "poison") throw new Error("poisoned");
        return bytes(`${this.value}`);
      },
      query: async (request) => {
        check("query", false);
        this.queries++;
        await sleep(Number(text(request)));
        this.queries--;
        return bytes(`${this.value}`);
      },
      digest: () => {
        check("digest", false);
        return `${this.committed}`;
      },
      batch: {
        ...noSavepoints,
        begin: () => {
          check("begin", true);
          this.isOpen = true;
        },
        commit: async () => {
          await sleep(3);
          Object.assign(this, { committed: this.value, commits: this.commits + 1, isOpen: false });
        },
        rollback: () =>
          Object.assign(this, {
            value: this.committed,
            rollbacks: this.rollbacks + 1,
            isOpen: false,
          }),
      },
      snapshot: () => [bytes(`${this.committed}`)],
      async restore(chunks) {
        for await (const chunk of chunks) load(Number(text(chunk)));
      },
      reset: () => load(0),
    };
  }
}

type Overrides = (db: Database, sleep: Sleep) => object;

async function start(overrides: Overrides = () => ({}), options: Partial<NodeOptions> = {}) {
  const db = new Database();
  const sleep: Sleep = (ms) => cluster.sleep(ms);
  const create = (): StateMachine => ({ ...db.createMachine(sleep), ...overrides(db, sleep) });
  const cluster = createCluster(create, { size: 1, options });
  await cluster.start();
  const node = await cluster.elect();
  const write = (command = "add") => node.propose(bytes(command)).then(text);
  const read = async (ms = 1) => Number(text(await cluster.node(1).query(bytes(`${ms}`))));
  return { ...cluster, db, node, write, read };
}

const times = <T>(length: number, call: (at: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, at) => call(at)));

describe("an asynchronous state machine", () => {
  it("applies in order, shares transactions, and responds only after the commit", async () => {
    const { db, run, write } = await start();
    await run(
      times(600, async (at) => {
        if (at % 2 === 1) return expect(write("reject")).rejects.toThrow(Rejection);
        expect(await write()).toBe(`${at / 2 + 1}`);
        expect(db.committed).toBeGreaterThan(at / 2);
      }),
    );
    expect(db.commits).toBeLessThan(20);
    expect(db).toMatchObject({ overlaps: [], rollbacks: 0 });
  });

  it("starves neither commands, queries nor snapshots, and keeps them apart", async () => {
    const { db, run, write, node, world } = await start(undefined, { snapshotThreshold: 100 });
    const end = world.now() + 3_000;
    const counts = await run(
      times(12, async (at) => {
        let count = 0;
        for (; world.now() < end; count++)
          await (at < 6 ? write() : node.query(bytes(`${at}`), { consistency: "stale" }));
        return count;
      }),
    );
    expect(Math.min(...counts)).toBeGreaterThan(40);
    expect(node.status().snapshotIndex).toBeGreaterThan(190);
    expect(db.overlaps).toEqual([]);
  });

  it("applies a session command once if it is retried while it runs", async () => {
    const { run, node, read } = await start((db, sleep) => ({
      apply: () => sleep(200).then(() => bytes(`${++db.value}`)),
    }));
    const session = await run(node.openSession());
    const again = await run(getOutcome(session.propose(bytes("add"), { timeoutMs: 50 })));
    expect(again).toMatchObject({ outcome: "unknown" });
    expect(text(await run(session.propose(bytes("add"), { again: again as never })))).toBe("1");
    expect(await run(read())).toBe(1);
  });

  it("rolls back at a halt, and applies the rest of the batch after a skip", async () => {
    const { db, run, write, read, node } = await start(() => ({ digest: undefined }));
    const outcomes = await run(times(5, (at) => getOutcome(write(at === 2 ? "poison" : "add"))));
    for (const outcome of outcomes)
      expect(outcome).toMatchObject({ code: "OCTOPII_HALTED", outcome: "unknown" });
    expect(db).toMatchObject({ value: 0, rollbacks: 1 });
    await run(node.skipEntry(node.status().halted?.index ?? 0));
    expect(await run(read())).toBe(4);
    expect(db).toMatchObject({ committed: 4, overlaps: [] });
  });

  it("stops the node if a commit fails, and shows no query the open transaction", async () => {
    const { run, write, node, world, events } = await start((_db, sleep) => {
      let commits = 0;
      // The first batch opens the node's session.
      const commit = () =>
        ++commits === 1 ? undefined : sleep(100).then(() => Promise.reject(new Error("ENOSPC")));
      return {
        batch: { ...noSavepoints, begin: () => undefined, commit, rollback: () => undefined },
      };
    });
    const written = getOutcome(write());
    await world.runFor(50);
    await expect(run(node.query(bytes("1"), { consistency: "stale" }))).rejects.toThrow(/stop/);
    expect(await run(written)).toMatchObject({ outcome: "unknown" });
    expect(events[0]).toContainEqual(expect.objectContaining({ type: "stopped" }));
  });

  it("reports a hung command but not a long batch, and times out waiting queries", async () => {
    const { run, write, node, world, logs } = await start();
    await run(times(6_000, () => write()));
    expect(logs.join()).not.toContain("stalled");
    void getOutcome(write("hang"));
    await world.runFor(5_000);
    expect(logs.join()).toContain("stalled");
    expect(node.status().alarms).toEqual([
      { type: "stalled", message: expect.stringContaining("The state machine") },
    ]);
    const query = node.query(bytes("1"), { consistency: "stale", timeoutMs: 100 });
    await expect(run(query)).rejects.toThrow("timed out in the state machine");
  });

  it("aborts a query that has timed out, applies commands, and bounds such queries", async () => {
    const signals: (AbortSignal | undefined)[] = [];
    const { run, write, node, world } = await start((_db, sleep) => ({
      query(_: Uint8Array, context?: { signal: AbortSignal }) {
        signals.push(context?.signal);
        return sleep(20_000).then(() => bytes("0"));
      },
    }));
    const query = () => getOutcome(node.query(bytes("1"), { timeoutMs: 100 }));
    const startedAt = world.now();
    await run(times(64, query));
    expect(signals.map((signal) => signal?.aborted)).toEqual(Array(64).fill(true));
    expect(await run(write())).toBe("1");
    expect(world.now() - startedAt).toBeLessThan(500);
    await run(query());
    expect(signals).toHaveLength(64);
  });

  it("closes only after a query that has outlived its caller", async () => {
    const { db, run, node } = await start();
    await run(getOutcome(node.query(bytes("5000"), { timeoutMs: 100 })));
    expect(db.queries).toBe(1);
    await run(node.close());
    expect(db.queries).toBe(0);
  });

  it.each([
    [{ batch: {} }, "batch needs begin()"],
    [{ persistence: {} }, "both batch and persistence"],
  ])("is refused with %j", async (overrides, message) => {
    await expect(start(() => overrides)).rejects.toThrow(message);
  });
});

describe("a snapshot during writes", () => {
  it.each<[string, Overrides]>([
    [
      "a generator reads the live state",
      (db, sleep) => ({
        async *snapshot() {
          yield new Uint8Array();
          await sleep(30);
          yield bytes(`${db.value}`);
        },
      }),
    ],
    [
      "the capture is awaited",
      (db, sleep) => ({
        snapshot: () => sleep(30).then(() => ({ chunks: [bytes(`${db.value}`)] })),
      }),
    ],
    [
      "the chunk is the state's own buffer",
      (db) => {
        const buffer = bytes("000");
        const commit = () => buffer.set(bytes(`${db.value}`.padStart(3, "0")));
        return {
          batch: { ...noSavepoints, begin: () => undefined, commit, rollback: () => undefined },
          snapshot: () => [buffer],
        };
      },
    ],
    [
      "it reads only what a slow persist() has committed",
      (db, sleep) => ({
        batch: undefined,
        persistence: {
          open: async () => null,
          async persist() {
            const { value } = db;
            await sleep(30);
            if (db.value !== value) db.overlaps.push("persist");
            db.committed = db.value;
          },
          close: async () => undefined,
        },
      }),
    ],
  ])("is the state at its index if %s", async (_name, overrides) => {
    const { db, run, write, read, node, world, restart } = await start(overrides);
    const writing = times(2, async () => {
      for (let i = 0; i < 150; i++) await write();
    });
    await world.runUntil(() => db.value > 10);
    expect(await run(node.snapshot())).toBeLessThan(100);
    await run(writing);
    await restart(1);
    expect(await run(read())).toBe(300);
    expect(db.overlaps).toEqual([]);
  });

  it.each(["succeeds", "fails", "hangs"])(
    "releases a view that %s once, and applies commands meanwhile",
    async (fate) => {
      let releases = 0;
      let isStarted = false;
      const { run, write, node, world } = await start((_db, sleep) => {
        async function* read() {
          await sleep(fate === "hangs" ? 50_000 : 1_000);
          if (fate === "fails") throw new Error("EIO");
          yield bytes("1");
        }
        const view = { chunks: read(), release: () => void releases++ };
        return { snapshot: () => (isStarted ? sleep(1).then(() => view) : [bytes("0")]) };
      });
      await run(write());
      isStarted = true;
      const taken = getOutcome(node.snapshot());
      await world.runFor(100);
      expect([await run(write()), releases]).toEqual(["2", 0]);
      await world.runFor(11_000);
      expect([(await taken) instanceof Error, releases]).toEqual([fate !== "succeeds", 1]);
    },
  );
});

it("releases the view of the initial state", async () => {
  let releases = 0;
  const snapshot = () => ({ chunks: [bytes("0")], release: () => void releases++ });
  await startCluster(() => ({ ...counter(), snapshot }), { size: 1 });
  expect(releases).toBe(1);
});

it("runs synchronous tasks without a promise, and drops a canceled query", async () => {
  const lock = new MachineLock();
  expect([lock.write(() => 1), lock.read(() => 2)]).toEqual([1, 2]);
  let reads = 0;
  const canceled = () => reads++;
  void lock.write(async () => undefined);
  void lock.read(canceled);
  lock.cancel(canceled);
  await times(20_000, async () => lock.read(() => reads++));
  expect(reads).toBe(20_000);
});
