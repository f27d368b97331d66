import { mkdir, readFile, rename, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { json } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import {
  defineStateMachine,
  keyValueClient,
  keyValueStore,
  Rejection,
  type StateMachine,
} from "@octopii/core";
import { expect, it } from "vitest";
import { testStateMachine } from "../src/index.ts";

const startedAt = Date.now();
const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));

/** Creates a persistent list that rejects zeros, with one planted bug. */
function createList(bug: string): StateMachine {
  let items: number[] = [];
  let stored = { items, checkpoint: [] as number[] };
  let path = "";
  const save = async (change: Partial<typeof stored>): Promise<void> => {
    stored = { ...stored, ...change };
    await writeFile(`${path}.tmp`, JSON.stringify(stored));
    await rename(`${path}.tmp`, path);
  };
  function* read(view: number[]) {
    yield encode(view);
  }
  return {
    async apply(command) {
      const [item = 0] = command;
      if (bug === "modifies its command") command.fill(0);
      if (item > 0 || bug === "changes before it rejects")
        items.push(bug === "stores a random number" ? Math.random() : item);
      if (item === 0) throw new Rejection("zero");
      if (bug === "commits in apply()") await save({ items });
      return encode(items.length);
    },
    query: () => encode(bug === "shows nothing" ? 0 : items),
    snapshot: () => ({ chunks: read(bug === "returns a live view" ? items : [...items]) }),
    async restore(chunks) {
      items = Object.assign(bug === "merges a snapshot" ? items : [], await json(chunks));
    },
    reset() {
      if (bug !== "ignores reset()") items = [];
    },
    persistence: {
      concurrent: bug !== "commits in apply()",
      async open(directory) {
        await mkdir(directory, { recursive: true });
        path = `${directory}/list`;
        stored = await readFile(path, "utf8").then(JSON.parse, () => structuredClone(stored));
        items = [...stored.items];
        return Uint8Array.from(stored.checkpoint);
      },
      async persist(checkpoint) {
        if (bug === "persists nothing") return;
        if (bug === "takes its buffer late") await setImmediate();
        const buffer = [...items];
        if (bug === "persists in two steps") await save({ items: buffer });
        await save({ items: buffer, checkpoint: [...checkpoint] });
      },
      close: async () => undefined,
    },
  };
}

const testList = (bug: string) =>
  testStateMachine({
    commands: 30,
    create: () => createList(bug),
    write: (target, random) => target.propose(Uint8Array.of(random.below(4))),
    read: (target) => target.query(new Uint8Array()),
  });

it("passes a correct state machine, and counts its commands", async () => {
  const { accepted, rejected } = await testList("none");
  expect([accepted + rejected, rejected > 0]).toEqual([30, true]);
});

it.each([
  ["shows nothing", "commands"],
  ["modifies its command", "commands"],
  ["changes before it rejects", "rejection"],
  ["stores a random number", "equal replicas"],
  ["ignores reset()", "equal replicas"],
  ["merges a snapshot", "restore"],
  ["returns a live view", "snapshot during writes"],
  ["persists nothing", "crash"],
  ["persists in two steps", "crash"],
  ["takes its buffer late", "crash"],
  ["commits in apply()", "crash"],
])("fails a state machine that %s", async (bug, check) => {
  await expect(testList(bug)).rejects.toThrow(`The check "${check}" failed with seed 1`);
});

/** Tests a list in memory that stores what `getItem` returns. */
function testBatches(getItem: () => unknown, undoes = true) {
  const create = (): StateMachine => {
    const items: unknown[] = [];
    let committed = 0;
    return {
      apply: () => encode(items.push(getItem())),
      query: () => encode(items),
      batch: {
        begin: () => undefined,
        commit: () => (committed = items.length),
        rollback: () => undoes && items.splice(committed),
        savepoint: () => undefined,
        rollbackToSavepoint: () => undefined,
        releaseSavepoint: () => undefined,
      },
    };
  };
  const empty = new Uint8Array();
  return testStateMachine({
    commands: 20,
    create,
    write: (target) => target.propose(empty),
    read: (target) => target.query(empty),
  });
}

it.each<[string, () => unknown]>([
  ["clock", () => new Date().getUTCFullYear()],
  ["clock", () => Date.now() > startedAt + 86_400_000],
  ["clock", () => Temporal.Now.plainDateISO("UTC").year],
  ["clock", () => new Intl.DateTimeFormat("en", { year: "numeric" }).format()],
  ["time zone", () => Temporal.Now.timeZoneId()],
  ["time zone", () => new Date(0).getHours()],
  ["process", () => process.pid],
  ["process", () => hostname()],
  ["process", () => process.env.PATH],
])("fails a state machine that depends on the %s, and restores the globals", async (check, get) => {
  const before = get();
  await expect(testBatches(get)).rejects.toThrow(`The check "${check}" failed`);
  expect(get()).toBe(before);
});

it("fails a rollback that keeps its batch, and passes one that undoes it", async () => {
  const getItem = () => new Date(5).toISOString();
  await expect(testBatches(getItem, false)).rejects.toThrow('The check "rollback" failed');
  await expect(testBatches(getItem)).resolves.toEqual({ accepted: 20, rejected: 0 });
});

function testRejections(batch: object) {
  const create = () => {
    let total = 0;
    let committed = 0;
    let marked = 0;
    return {
      apply([amount = 0]: Uint8Array) {
        total += amount;
        if (amount > 5) throw new Rejection("Too much.");
        return encode(total);
      },
      query: () => encode(total),
      batch: {
        begin: () => undefined,
        commit: () => (committed = total),
        rollback: () => (total = committed),
        savepoint: () => (marked = total),
        rollbackToSavepoint: () => (total = marked),
        releaseSavepoint: () => undefined,
        ...batch,
      },
    };
  };
  return testStateMachine({
    commands: 20,
    create,
    write: (target, random) => target.propose(Uint8Array.of(random.below(10))),
    read: (target) => target.query(new Uint8Array()),
  });
}

it("passes writes before a rejection only if a savepoint undoes them", async () => {
  expect((await testRejections({})).rejected).toBeGreaterThan(0);
  await expect(testRejections({ rollbackToSavepoint: () => undefined })).rejects.toThrow(
    '"rejection" failed',
  );
  await expect(testRejections({ savepoint: undefined })).rejects.toThrow("needs savepoint()");
});

it("passes the key-value state machine", async () => {
  const { rejected } = await testStateMachine({
    create: keyValueStore,
    write(target, random) {
      const [kv, key] = [keyValueClient(target), `${random.below(20)}`];
      if (random.chance(1, 10)) return target.propose(random.bytes(3));
      return random.chance(1, 3) ? kv.delete(key) : kv.put(key, random.bytes(9));
    },
    read: (_target, store) => store.entries(),
  });
  expect(rejected).toBeGreaterThan(0);
});

it("reports structuredClone() of a draft's Map", async () => {
  const { create, client } = defineStateMachine({
    name: "shop",
    state: { cart: new Map([["tea", 1]]), orders: [] as Map<string, number>[] },
    commands: { order: ({ cart, orders }) => orders.push(structuredClone(cart)) },
    queries: { count: ({ orders }) => orders.length },
  });
  const tested = testStateMachine({
    create,
    write: (target) => client(target).order(),
    read: (target) => client(target).count(),
  });
  await expect(tested).rejects.toThrow("Use cloneState()");
});

it("passes a rejection's code to write(), and compares its data between replicas", async () => {
  const codes = new Set<unknown>();
  const test = testStateMachine({
    create() {
      let count = 0;
      return {
        apply() {
          if (count > 0) throw new Rejection("Full.", { code: "FULL", data: Math.random() });
          count++;
          return encode(count);
        },
        query: () => encode(count),
      };
    },
    write: (target) => target.propose(encode(0)).catch(({ code }) => codes.add(code)),
    read: (target) => target.query(encode(0)),
  });
  await expect(test).rejects.toThrow("equal replicas");
  expect([...codes]).toEqual(["FULL"]);
});

it("compares states that consist of Temporal values", async () => {
  const clock = defineStateMachine({
    name: "clock",
    state: { at: new Temporal.Instant(0n) },
    commands: {
      advance(state) {
        state.at = state.at.add({ hours: 1 });
      },
    },
    queries: { read: (state) => state },
  });
  const tested = testStateMachine({
    create: clock.create,
    commands: 20,
    write: (target) => clock.client(target).advance(),
    read: (target) => clock.client(target).read(),
  });
  expect(await tested).toEqual({ accepted: 20, rejected: 0 });
});
