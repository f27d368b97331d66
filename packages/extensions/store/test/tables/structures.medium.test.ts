import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { openBackup } from "../../src/admin.ts";
import { encodeKey, getPrefixRange } from "../../src/data/encoding/keys.ts";
import { readStructures } from "../../src/data/encoding/structures.ts";
import { decodeValue, encodeValue, valueLimits } from "../../src/data/encoding/values.ts";
import type { Transaction } from "../../src/execution/executor/transaction.ts";
import { defineStore, table } from "../../src/index.ts";
import { createManualLog } from "../support/manual-log.ts";

const createOrder = (id: number) => ({
  id,
  customer: "ada",
  lines: [{ product: "tea", count: 2 }],
});

function createTable(maxEntryBytes?: number) {
  const log = createManualLog(maxEntryBytes);
  const fill = (tx: Transaction, create: (id: number) => unknown, from = 0, count = 8): void => {
    for (let id = from; id < from + count; id++) tx.table<unknown, number>("t").set(id, create(id));
  };
  return {
    ...log,
    fill,
    async commit(work: (tx: Transaction) => void): Promise<void> {
      await Promise.all([log.executor.submit(work), log.drain()]);
    },
    get: (id: number) => log.reads.read((view) => view.table<unknown, number>("t").get(id)),
    getStored: (id: number) => Buffer.from(log.machine.rows.get(encodeKey("t", id)) ?? []),
    listStructures: () =>
      Array.from(log.machine.rows.range(...getPrefixRange("$structures"), false), ([, row]) =>
        decodeValue(row),
      ),
  };
}

describe("shared structures", () => {
  it("replace the top-level field names that rows repeat", async () => {
    const { commit, fill, get, getStored, listStructures } = createTable();
    await commit((tx) => fill(tx, createOrder));
    expect(listStructures()).toEqual([["id", "customer", "lines"]]);
    expect(getStored(0).toString()).toMatch(/customer.*product/s);
    expect(getStored(7).toString()).not.toMatch(/customer/);
    for (let id = 0; id < 8; id++) expect(get(id)).toEqual(createOrder(id));
  });

  it("keep every value and the order of its fields", async () => {
    const key = fc.constantFrom(
      "a",
      "b",
      "class",
      "constructor",
      "__proto__",
      "0",
      "a b",
      "\ud800",
    );
    const kinds = { withBigInt: true, withMap: true, withSet: true, withTypedArray: true };
    const aValue = fc.record({ value: fc.anything({ key, maxDepth: 3, ...kinds }) });
    await fc.assert(
      fc.property(aValue, async (value) => {
        const { commit, fill, get } = createTable();
        await commit((tx) => fill(tx, () => value));
        // Equal bytes mean equal values with the same order of fields.
        for (const id of [0, 5, 6, 7]) expect(encodeValue(get(id))).toEqual(encodeValue(value));
      }),
    );
  });

  it("are forgotten with the transaction that added them", async () => {
    const { commit, fill, get, listStructures } = createTable();
    const failing = commit((tx) => {
      fill(tx, (id) => ({ lost: id }));
      throw new Error("Rolled back.");
    });
    await expect(failing).rejects.toThrow("Rolled back.");
    expect(listStructures()).toEqual([]);
    await commit((tx) => fill(tx, (id) => ({ kept: id })));
    await commit((tx) => fill(tx, (id) => ({ lost: id }), 8));
    expect([get(7), get(15)]).toEqual([{ kept: 7 }, { lost: 15 }]);
    expect(listStructures()).toEqual([["kept"], ["lost"]]);
  });

  it("get other IDs if another leader's entry commits first", async () => {
    const { executor, createExecutor, fill, turn, apply, drain, get } = createTable();
    const late = executor.submit((tx) => fill(tx, (id) => ({ late: id })));
    const first = createExecutor().submit((tx) => fill(tx, (id) => ({ first: id }), 8));
    turn();
    apply(1);
    await Promise.all([late, first, drain()]);
    expect([get(7), get(15)]).toEqual([{ late: 7 }, { first: 15 }]);
  });

  it("stay consistent if a getter writes a row while its own is encoded", async () => {
    const { commit, fill, get } = createTable();
    await commit((tx) => {
      fill(tx, () => ({ first: 1, second: { outer: 1 } }), 0, 3);
      const value = {
        get first() {
          fill(tx, (id) => ({ inner: id }), 8);
          return 1;
        },
        second: { outer: 1 },
      };
      tx.table<unknown, number>("t").set(3, value);
    });
    expect([get(3), get(15)]).toEqual([{ first: 1, second: { outer: 1 } }, { inner: 15 }]);
  });

  it("never hold the keys of nested objects", async () => {
    const { commit, fill, listStructures } = createTable();
    await commit((tx) => {
      fill(tx, (id) => ({ likes: { [`user${id >> 2}`]: true } }), 0, 400);
      fill(tx, () => [{ ada: true }]);
      fill(tx, () => new Map([["likes", { ada: true }]]));
    });
    expect(listStructures()).toEqual([["likes"]]);
  });

  it("do not keep the rare keys of rows that are dictionaries", async () => {
    const { commit, fill, listStructures } = createTable();
    await commit((tx) => {
      fill(tx, (id) => ({ [`user${id}`]: true }), 0, 1_000);
      fill(tx, () => ({ "ada@example.com": true }));
      for (let count = 0; count < 8; count++) fill(tx, () => ({ grace: count }), 0, 1);
    });
    expect(listStructures()).toEqual([]);
  });

  it("let a row shrink when it loses a field", async () => {
    const { commit, fill, getStored } = createTable();
    await commit((tx) => fill(tx, (id) => ({ customer: "ada", identifier: id, note: "" })));
    const before = getStored(7).length;
    await commit((tx) => fill(tx, (id) => ({ customer: "ada", identifier: id }), 7, 1));
    expect(getStored(7).length).toBeLessThan(before);
  });

  it("are limited to 64 for each table", async () => {
    const { commit, fill, get, listStructures } = createTable();
    await commit((tx) => fill(tx, (id) => ({ [`field${id >> 3}`]: id }), 0, 800));
    expect(listStructures()).toHaveLength(64);
    expect(get(799)).toEqual({ field99: 799 });
    await commit((tx) => {
      for (let id = 0; id < 8; id++) tx.table<unknown, number>("other").set(id, { id });
    });
    expect(listStructures()).toHaveLength(65);
  });

  it("do not admit a row that is too large without them", async () => {
    const { commit, fill } = createTable(4_096);
    const name = "n".repeat(400);
    await commit((tx) => fill(tx, () => ({ [name]: "" }), 0, 4));
    const create = () => ({ [name]: "x".repeat(3_600) });
    await expect(commit((tx) => fill(tx, create, 0, 1))).rejects.toThrow("a log entry holds");
  });

  it("do not admit a row that has too many items without them", async () => {
    const { commit, fill } = createTable(1 << 24);
    const create = (length: number) => ({ a: 0, b: 0, c: 0, list: new Array(length).fill(0) });
    await commit((tx) => fill(tx, () => create(0), 0, 4));
    const tooMany = commit((tx) => fill(tx, () => create(valueLimits.maxItems - 6), 0, 1));
    await expect(tooMany).rejects.toThrow("maxItems");
  });

  it("leave it to the receiver to reject an invalid row, because a watch runs in apply", async () => {
    const { commit, fill, machine } = createTable();
    await commit((tx) => fill(tx, (id) => ({ id })));
    const sent = readStructures(machine.rows, "t").expand(Buffer.from("d9e0018107", "hex"));
    expect(() => decodeValue(sent)).toThrow("is unsupported or has invalid content");
  });

  it("validate the rows of anything but a running node", async () => {
    const { commit, fill, machine } = createTable();
    await commit((tx) => fill(tx, (id) => ({ id })));
    const structures = readStructures(machine.rows, "t");
    const decode = (hex: string) => () => structures.decode(Buffer.from(hex, "hex"));
    expect(decode("d9e0008107")()).toEqual({ id: 7 });
    // An unknown structure, too many values, and the definition of a structure.
    for (const hex of ["d9e0018107", "d9e000820707", "d9dfff8319e00081616107"])
      expect(decode(hex)).toThrow("is unsupported or has invalid content");
  });

  it("validate the rows of a snapshot, which may come from a backup", async () => {
    const [source, target] = [createTable(), createTable()];
    const copy = async (): Promise<void> => {
      let isDone = false;
      const { chunks } = source.machine.snapshot();
      const restored = target.machine.restore(chunks).finally(() => (isDone = true));
      while (!isDone) await Promise.all([source.drain(), target.drain()]);
      await restored;
    };
    await source.commit((tx) => source.fill(tx, createOrder));
    await copy();
    expect(target.get(7)).toEqual(createOrder(7));
    // cbor-x would decode this to a regular expression.
    const hostile = Buffer.from("d81b82665265674578706161", "hex");
    await source.commit((tx) => tx.write(encodeKey("t", 0), hostile));
    await copy();
    expect(() => target.get(0)).toThrow("CBOR tag 27 is unsupported");
    expect(target.get(7)).toEqual(createOrder(7));
  });

  it("are known to followers, watches, backups and a restarted node", async () => {
    const shop = defineStore({
      name: "shop",
      tables: { orders: table<ReturnType<typeof createOrder>, number>() },
      commands: { add: ({ db }, id: number) => db.orders.set(id, createOrder(id), { ttlMs: 1e9 }) },
      queries: { list: ({ db }) => db.orders.range().map(({ value }) => value) },
    });
    const cluster = await startCluster(shop);
    const { run, world } = cluster;
    const orders = Array.from({ length: 8 }, (_, id) => createOrder(id));
    const follower = cluster.nodes.find((node) => !node.isExecuting) as (typeof cluster.nodes)[0];
    const collect = async (): Promise<unknown[]> => {
      const values: unknown[] = [];
      for await (const { value } of follower.watch("orders", { afterRevision: 0 }))
        if (values.push(value) === orders.length) break;
      return values;
    };
    const watched = collect();
    for (const { id } of orders) await run(follower.commands.add(id));
    expect(await run(watched)).toEqual(orders);
    expect(await run(collect())).toEqual(orders);

    const { id } = follower.cluster;
    await run(follower.backup("/a.backup"));
    const { fileSystem, scheduler } = world.process(`n${id}`);
    const backup = await run(openBackup("/a.backup", { fileSystem, scheduler }));
    const { rows } = await run(backup.page({ table: "orders" }));
    expect(rows.map(({ value }) => value)).toEqual(orders);

    await run(follower.cluster.snapshot());
    const restarted = await cluster.restart(id);
    expect(await run(restarted.queries.list())).toEqual(orders);
  });
});
