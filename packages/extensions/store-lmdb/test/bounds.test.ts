import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineStore, startNode, table } from "@octopii/store";
import { expect, it, onTestFinished } from "vitest";
import { lmdbEngine } from "../src/index.ts";

const store = defineStore({
  name: "orders",
  tables: { orders: table<{ at: Date | string }, number>().index("at", ["at"]) },
  commands: { add: ({ db }, [key, at]: [number, Date | string]) => db.orders.set(key, { at }) },
  queries: { since: ({ db }, at: Date | string) => db.orders.by.at.keys({ gte: [at] }) },
});

it("checks a bound's type against buffered and stored rows", { timeout: 120_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), "octopii-lmdb-"));
  const node = await startNode(store, {
    directory,
    revealErrors: true,
    requestTimeoutMs: 60_000,
    engine: lmdbEngine(),
  });
  onTestFinished(async () => {
    await node.close();
    rmSync(directory, { recursive: true, force: true });
  });
  for (const key of [1, 2, 3]) await node.commands.add([key, new Date(key)]);
  await expect(node.queries.since("2024")).rejects.toThrow("the rows have a date");
  await node.cluster.snapshot();
  await expect(node.queries.since("2024")).rejects.toThrow("the rows have a date");
  expect(await node.queries.since(new Date(2))).toEqual([2, 3]);
  // With mixed types, a bound of either type would select the other's rows wrongly.
  await node.commands.add([4, "2023"]);
  await node.cluster.snapshot();
  await expect(node.queries.since("2024")).rejects.toThrow("the rows have a date");
  await expect(node.queries.since(new Date(2))).rejects.toThrow("the rows have a string");
});
