import { getErrorCode } from "@octopii/common";
import { type LiveQueryHandle, liveQueryHandleKey } from "@octopii/machine-common";
import { asClient, getAddress, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { encodeKey } from "../../src/data/encoding/keys.ts";
import { decodeValue, encodeValue } from "../../src/data/encoding/values.ts";
import { encodeEntry } from "../../src/data/machine/entry.ts";
import { connect, defineStore, table } from "../../src/index.ts";
import { createRunner } from "./create-runner.ts";

type Query = [name: string, input?: unknown];

/** Distinct queries that count the rows, and take 3 ms each. */
const listSlow = (length: number, first = 0) =>
  Array.from({ length }, (_, at): Query => ["slowCount", [3, first + at]]);

function createGroups(maxTotalBytes?: number) {
  const { runner, machine, rests, ticks, time, countRuns } = createRunner(maxTotalBytes);
  const timers: [at: number, run: () => void][] = [];
  /** Runs the next turn or timer, and returns how long it blocked the node. */
  function step(): number {
    for (const [delayMs, run] of [...rests.splice(0), ...ticks.splice(0)])
      timers.push([time.now + delayMs, run]);
    const [at = 0, run] = timers.sort(([a], [b]) => a - b).shift() ?? [];
    time.now = Math.max(time.now, at);
    const startedAt = time.now;
    run?.();
    return time.now - startedAt;
  }
  function addRow(): void {
    const { head } = machine;
    const revision = head.revision + 1;
    const writes = [{ key: encodeKey("people", revision), value: encodeValue({}) }];
    const transactions = [{ revision, writes }];
    machine.apply(encodeEntry({ ...head, id: `${revision}`, predecessor: head.id, transactions }));
  }
  function open(queries: Query[], caller = "ada", maxBytes = 2 ** 24) {
    const requests = queries.map(([name, input]) => ({ name, input: encodeValue(input).slice() }));
    const group = runner.addGroup(requests, { caller, maxBytes }, () => undefined);
    const shown: unknown[] = [];
    /** Steps until the group publishes, and returns each query's result or error code. */
    function next(onStep?: (blockedMs: number) => void): unknown[] {
      for (let steps = 0; !group.hasUnread(); steps++) {
        expect(steps).toBeLessThan(1_000);
        const blockedMs = step();
        onStep?.(blockedMs);
      }
      for (const [index, one] of group.read().outcomes)
        shown[index] = "error" in one ? getErrorCode(one.error) : decodeValue(one.result);
      return shown;
    }
    return { ...group, next };
  }
  return { open, step, addRow, time, countRuns };
}

describe("a group of live queries", () => {
  it("publishes one revision, although a write follows every turn", () => {
    const { open, addRow } = createGroups();
    const pages = [open(listSlow(10)), open(listSlow(10, 5), "bob")];
    for (let round = 0; round < 10; round++)
      for (const page of pages) {
        const counts = page.next(addRow);
        expect(counts).toEqual(Array(10).fill(Number(counts[0])));
      }
  });

  it("runs in short turns while nothing changes", () => {
    const page = createGroups().open(listSlow(500));
    expect(page.next((blockedMs) => expect(blockedMs).toBeLessThan(10))).toEqual(
      Array(500).fill(0),
    );
  });

  it.each([1, 100, 500])("reruns each of %i idle queries, in a fortieth of the time", (count) => {
    const { open, step, time, countRuns } = createGroups();
    const page = open(listSlow(count));
    page.next();
    const runUntil = (runs: number): number => {
      const startedAt = time.now;
      for (let steps = 0; countRuns() < runs && steps < 10_000; steps++) step();
      return time.now - startedAt;
    };
    runUntil(2 * count);
    const roundMs = runUntil(3 * count);
    const expectedMs = Math.max(1_000, 40 * 3 * count);
    expect(Math.abs(roundMs / expectedMs - 1)).toBeLessThan(0.15);
    expect(page.hasUnread()).toBe(false);
  });

  it("fails the queries that would block the node for longer", () => {
    const { open, addRow } = createGroups();
    const shown = open(listSlow(200)).next((blockedMs) => {
      expect(blockedMs).toBeLessThan(265);
      addRow();
    });
    expect(shown).toContain("OCTOPII_BUSY");
    expect(new Set(shown).size).toBe(2);
  });

  it("does not wait for the backlog of another caller", () => {
    const { open, time } = createGroups();
    for (const query of listSlow(1_000)) open([query], "eve");
    const startedAt = time.now;
    open([["count"]]).next();
    expect(time.now - startedAt).toBeLessThan(20);
  });

  it("gives a caller that blocks the node at most a fifth of the time for that", () => {
    const { open, step, addRow, time } = createGroups();
    open([0, 1].map((id) => ["slowCount", [100, id]]));
    const startedAt = time.now;
    let blockedMs = 0;
    while (time.now - startedAt < 60_000) {
      addRow();
      const turnMs = step();
      if (turnMs > 100) blockedMs += turnMs;
    }
    expect(blockedMs / 60_000).toBeGreaterThan(0.1);
    expect(blockedMs / 60_000).toBeLessThan(0.2);
  });

  it("reuses the results of the group that it replaces, unless their rows have changed", () => {
    const { open, addRow, countRuns } = createGroups();
    for (const length of [5, 6]) {
      const page = open(listSlow(length));
      page.next();
      page.close();
      expect(countRuns()).toBe(length);
    }
    addRow();
    expect(open(listSlow(6)).next()).toEqual(Array(6).fill(1));
  });

  it("reruns a shared result that is over a second old, once for all new groups", () => {
    const { open, time, countRuns } = createGroups();
    open(listSlow(1)).next();
    time.now += 900;
    open(listSlow(1)).next();
    expect(countRuns()).toBe(1);
    time.now += 200;
    const pages = ["bob", "eve"].map((caller) => open(listSlow(1), caller));
    expect(pages.map((page) => page.hasUnread())).toEqual([false, false]);
    for (const page of pages) page.next();
    open(listSlow(1)).next();
    expect(countRuns()).toBe(2);
  });

  it("does not fail a slow page when an equal one opens before its first results", () => {
    const { open, step, time } = createGroups();
    const first = open(listSlow(200));
    for (let turn = 0; turn < 90; turn++) step();
    time.now += 1_000;
    const second = open(listSlow(200), "bob");
    for (const page of [first, second]) expect(page.next()).toEqual(Array(200).fill(0));
  });

  it("frees its memory soon after it closes", () => {
    const { open, step } = createGroups(30_000);
    for (const bytes of [25_000, 25_001]) {
      const page = open([["zeros", bytes]], "ada", 26_000);
      expect(page.next()[0]).toHaveLength(bytes);
      page.close();
      for (let tick = 0; tick < 3; tick++) step();
    }
  });

  it("holds no large rejection", () => {
    const page = createGroups().open([100, 20_000].map((bytes) => ["refuse", bytes]));
    expect(page.next()).toEqual(["REFUSED", "OCTOPII_TOO_LARGE"]);
  });

  it("reports an index that is not ready, and continues with its other queries", () => {
    const page = createGroups().open([["byCity"], ["count"]]);
    expect(page.next()).toEqual(["OCTOPII_STORE_INDEX_NOT_READY", 0]);
  });
});

const bank = defineStore({
  name: "bank",
  tables: { balances: table<number, number>() },
  commands: {
    pay({ db }, [from, to]: [number, number]) {
      db.balances.set(from, (db.balances.get(from) ?? 0) - 1);
      db.balances.set(to, (db.balances.get(to) ?? 0) + 1);
    },
  },
  queries: { balance: ({ db }, id: number) => db.balances.get(id) ?? 0 },
});

it.each([1, 2, 3])(
  "shows a client whole transactions while nodes crash (seed %i)",
  async (seed) => {
    const { world, run, powerCycle } = await startCluster(bank, { seed });
    const host = getSystem(world.process("host", { identity: asClient() }));
    const client = connect<typeof bank>({ addresses: [1, 2, 3].map(getAddress) }, host);
    const getHandle = (id: number): LiveQueryHandle =>
      Reflect.get(client.live.balance(id), liveQueryHandleKey);
    const budget = { caller: "ada", maxBytes: 2 ** 20 };
    const events = getHandle(0).source.followGroup(
      [0, 1, 2, 3].map(getHandle),
      budget,
      new AbortController().signal,
    );
    const balances: number[] = [];
    async function check(): Promise<void> {
      for await (const outcomes of events) {
        const [before = 0] = balances;
        for (const one of outcomes)
          balances[one.index] = Number("decode" in one ? one.decode() : one);
        expect(balances.reduce((sum, balance) => sum + balance)).toBe(0);
        expect(balances[0]).toBeLessThanOrEqual(before);
        if (balances[0] === -120) return;
      }
    }
    async function pay(): Promise<void> {
      for (let count = 0; count < 120; count++) await client.commands.pay([0, 1 + (count % 3)]);
    }
    const done = Promise.all([check(), pay()]);
    for (const id of [1, 2, 3]) {
      await world.runUntil(() => (balances[0] ?? 0) <= -20 * id);
      await powerCycle([id]);
    }
    await run(done);
    expect(balances).toEqual([-120, 40, 40, 40]);
  },
);
