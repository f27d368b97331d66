import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { connect, defineStore, table } from "../../src/index.ts";

const store = defineStore({
  name: "data",
  tables: { rows: table<unknown>() },
  commands: {
    put({ db }, value: unknown) {
      db.rows.set("row", value);
      return value;
    },
    fail: ({ reject }, value: unknown) => reject("REFUSED", value),
  },
  queries: {
    get: ({ db }) => db.rows.get("row"),
    echo: (_context, value: unknown) => value,
  },
});

async function start() {
  const { world, run, leader, follower } = await startCluster(store);
  const client = connect<typeof store>(
    { addresses: members.map(({ address }) => address) },
    getSystem(world.process("client", { identity: asClient() })),
  );
  return { run, client, callers: [leader(), follower(), client] };
}

const nest = (levels: number): unknown => (levels === 0 ? 1 : [nest(levels - 1)]);

it("accepts plain data alike on the leader, on a follower and through a client", async () => {
  const { run, callers } = await start();
  const odd = {
    halfOfAnEmoji: "😀".slice(0, 1),
    csv: `\ufeff${"id,name\n".repeat(20)}`,
    parsed: JSON.parse('{"__proto__":1}'),
  };
  const value = { ...odd, query: Object.assign(Object.create(null), { a: "1" }), rounded: -0 };
  const expected = { ...odd, query: { a: "1" }, rounded: 0 };
  for (const [index, caller] of callers.entries()) {
    const changes = caller.watch("rows", { afterRevision: index });
    const options = { idempotencyKey: `key-${index}` };
    for (let i = 0; i < 2; i++)
      expect(await run(caller.commands.put(value, options))).toStrictEqual(expected);
    expect(await run(caller.queries.get())).toStrictEqual(expected);
    expect((await run(changes.next())).value).toHaveProperty("value", expected);
    await expect(run(caller.commands.fail(value))).rejects.toHaveProperty("data", expected);
    await run(Promise.resolve(changes.return?.()));
  }
});

it("accepts a value up to the limits of parts and levels, and names the limit beyond", async () => {
  const { run, client } = await start();
  for (const value of [nest(256), new Array(999_999).fill(1)]) {
    const text = JSON.stringify(value);
    expect(JSON.stringify(await run(client.commands.put(value)))).toBe(text);
    expect(JSON.stringify(await run(client.queries.get()))).toBe(text);
  }
  await expect(client.commands.put(nest(257))).rejects.toThrow("deeper than 256 levels");
  await expect(client.commands.put(new Array(1e6).fill(1))).rejects.toThrow("1000000 items");
});

it("copies a query's input when it is called", async () => {
  const { run, callers } = await start();
  const filter = { account: 0 };
  for (const { queries } of callers) {
    const calls = [1, 2].map((account) => queries.echo(Object.assign(filter, { account })));
    expect(await run(Promise.all(calls))).toEqual([{ account: 1 }, { account: 2 }]);
  }
});
