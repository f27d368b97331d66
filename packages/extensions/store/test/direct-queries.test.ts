import { asClient, getAddress, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { z } from "zod";
import { connect, defineStore, type Store, table } from "../src/index.ts";
import { testStore } from "../src/testing.ts";

const maxEntryBytes = 16_384;
const createValue = () => ({ tags: ["a"], at: new Date(5), bytes: Uint8Array.of(1) });
type Value = ReturnType<typeof createValue>;

function mutate({ tags, at, bytes }: Value): void {
  tags.push("b");
  at.setTime(6);
  bytes.fill(2);
}

const cycle: unknown[] = [];
cycle.push(cycle);
const oddValues: Readonly<Record<string, unknown>> = {
  undefined,
  negativeZero: -0,
  numbers: [-0, Number.NaN, Infinity, 2n ** 70n],
  holes: { absent: undefined, items: new Array(2) },
  halfOfAnEmoji: "😀".slice(0, 1),
  date: new Date(5),
  invalidDate: new Date(Number.NaN),
  map: new Map([[1, new Set([-0])]]),
  buffer: Buffer.from("a"),
  noPrototype: Object.assign(Object.create(null), { a: 1 }),
  protoKey: JSON.parse('{"__proto__":1}'),
  instance: [new URL("http://localhost")],
  function: { run: () => 1 },
  symbol: Symbol("odd"),
  cycle,
  large: "x".repeat(maxEntryBytes - 100),
  tooLarge: "x".repeat(2 * maxEntryBytes),
};

function defineOddities() {
  const hooks = { constant: createValue(), onRun: (): void => undefined };
  const definition = defineStore({
    name: "oddities",
    tables: { rows: table<Value>() },
    commands: { put: ({ db }) => db.rows.set("", createValue()) },
    queries: {
      row: ({ db }) => db.rows.get(""),
      constant: () => hooks.constant,
      rejectConstant: ({ reject }) => reject("CONSTANT", hooks.constant),
      mutateInput: (_, input: Value) => mutate(input),
      hook: () => hooks.onRun(),
      echo: (_, input: unknown) => input,
      odd: (_, name: string) => oddValues[name],
      rejectOdd: ({ reject }, name: string) => reject("ODD", oddValues[name]),
      length: { input: z.string(), run: (_, text) => text.length },
      crash: () => {
        throw new RangeError("boom");
      },
    },
  });
  return { hooks, definition };
}

type Oddities = ReturnType<typeof defineOddities>["definition"];

async function start(size = 1, simulation = {}) {
  const { hooks, definition } = defineOddities();
  const cluster = await startCluster(definition, { size, simulation, options: { maxEntryBytes } });
  return { ...cluster, hooks, node: cluster.leader() };
}

it.each([
  [1, "linearizable", true],
  [1, "stale", true],
  [3, "linearizable", false],
  [3, "stale", true],
] as const)("with %i voters, runs a %s query at once: %s", async (size, consistency, expected) => {
  const { run, node, hooks } = await start(size);
  await run(node.queries.row());
  let hasRun = false;
  hooks.onRun = () => {
    hasRun = true;
  };
  const result = node.queries.hook(undefined, { consistency });
  expect(hasRun).toBe(expected);
  await run(result);
});

// With three voters, a query waits in a batch for its read index.
it.each([1, 3])(
  "with %i voters, shares no object between caller, handler and rows",
  async (size) => {
    const { run, node, hooks } = await start(size);
    await run(node.commands.put());
    mutate((await run(node.queries.row())) as Value);
    mutate(await run(node.queries.constant()));
    mutate(await run(node.queries.rejectConstant().catch(({ data }) => data)));
    const input = createValue();
    await run(node.queries.mutateInput(input));
    for (const value of [await run(node.queries.row()), hooks.constant, input])
      expect(value).toEqual(createValue());
  },
);

it.each([1, 3])(
  "with %i voters, gives odd calls one outcome on a node and a client",
  async (size) => {
    const { run, world, node } = await start(size);
    const client = connect<Oddities>(
      { addresses: [getAddress(node.cluster.id)], maxEntryBytes },
      getSystem(world.process("client", { identity: asClient() })),
    );
    const compare = async (label: string, call: (store: Store<Oddities>) => Promise<unknown>) => {
      const settle = (store: Store<Oddities>) =>
        call(store).then(
          (value) => ({ value }),
          ({ name, code, message, outcome, data }) => ({ name, code, message, outcome, data }),
        );
      expect.soft(await run(settle(node)), label).toStrictEqual(await run(settle(client)));
    };
    for (const [name, value] of Object.entries(oddValues)) {
      await compare(`input ${name}`, ({ queries }) => queries.echo(value));
      await compare(`result ${name}`, ({ queries }) => queries.odd(name));
      await compare(`rejection ${name}`, ({ queries }) => queries.rejectOdd(name));
    }
    await compare("schema", ({ queries }) => queries.length(1 as never));
    await compare("throw", ({ queries }) => queries.crash());
    await compare("name", (store) => Reflect.get(store.startCausalSession().queries, "missing")());
    await compare("option", ({ queries }) => queries.row(undefined, { limit: 1 } as never));
    await compare("no time", ({ queries }) => queries.row(undefined, { timeoutMs: 0 }));
    await compare("aborted", ({ queries }) =>
      queries.row(undefined, { signal: AbortSignal.abort() }),
    );
    await compare("aborted in the same tick", ({ queries }) => {
      const controller = new AbortController();
      const result = queries.row(undefined, { signal: controller.signal });
      controller.abort();
      return result;
    });
    await run(Promise.all([client.close(), node.close()]));
    await compare("closed", ({ queries }) => queries.row(undefined, { consistency: "stale" }));
  },
);

/** Gives up instead of hanging the test if the reads starve the command. */
async function readUntilWritten({ commands, queries }: Store<Oddities>): Promise<boolean> {
  const written = commands.put();
  let isSeen = false;
  for (let count = 0; count < 20_000 && !isSeen; count++)
    isSeen = (await queries.row()) !== undefined;
  await written;
  return isSeen;
}

it("lets a command commit during a loop of awaited reads", async () => {
  // Simulated time stands still while turns follow each other, so the disk must take no time.
  const none = { minMs: 0, meanMs: 0 };
  const { run, node } = await start(1, { disk: { writeLatency: none, syncLatency: none } });
  expect(await run(readUntilWritten(node))).toBe(true);
});

it("lets a command commit during such a loop in testStore, whose time stands still", async () => {
  await using store = await testStore(defineOddities().definition);
  expect(await readUntilWritten(store)).toBe(true);
});

it("fails a query that makes another, and defers that one instead of recursing", async () => {
  const { run, node, hooks } = await start();
  const events: string[] = [];
  let inner: Promise<unknown> = Promise.resolve();
  hooks.onRun = () => {
    if (events.push("start") === 1) inner = node.queries.hook();
    events.push("end");
  };
  await expect(run(node.queries.hook())).rejects.toThrow("must be synchronous");
  await run(inner);
  expect(events).toEqual(["start", "end", "start", "end"]);
});
