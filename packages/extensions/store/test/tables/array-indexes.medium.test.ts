import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, expectTypeOf, it } from "vitest";
import type { FieldPath } from "../../src/definition/define-table.ts";
import { type Database, defineStore, missing, table } from "../../src/index.ts";
import { plain, startDirectory } from "./directory.ts";

type Post = { tags?: string[] | null; year?: number; meta?: { slugs: readonly string[] } };
const posts = table<Post>().index("tag", ["tags[]", "year"]).unique("slug", ["meta.slugs[]"]);
type Posts = Database<{ posts: typeof posts }>["posts"];

/** Starts a node. Its `write` runs a function in a command. */
async function start() {
  let work: (rows: Posts) => unknown;
  const store = defineStore({
    name: "blog",
    tables: { posts },
    commands: { write: ({ db }): unknown => work(db.posts) },
    queries: { tagged: ({ db }, tag: string) => db.posts.by.tag.keys({ prefix: [tag] }) },
  });
  const cluster = await startCluster(store, { size: 1 });
  const write = (next: typeof work) => {
    work = next;
    return cluster.run(cluster.leader().commands.write());
  };
  return { cluster, write };
}

it("lists a row once for each distinct item, and as missing if it has none", async () => {
  const { write } = await start();
  const found = await write((rows) => {
    rows.set("a", { tags: ["x", "y", "x"], year: 2 });
    rows.set("b", { tags: ["x"], year: 1 });
    rows.set("c", { tags: [] });
    rows.set("d", { tags: null });
    rows.set("e", {});
    const { tag } = rows.by;
    const { cursor } = tag.page({ prefix: [], gte: ["x"], limit: 2 });
    expect(() => tag.keys({ prefix: [["x"] as never] })).toThrow("for the field tags[]");
    return [
      tag.keys({ prefix: ["x"] }),
      tag.keys({ prefix: [missing] }),
      tag.keys({ prefix: [], lte: ["y"] }),
      tag.keyPage({ prefix: [], gte: ["x"], cursor }).keys,
    ];
  });
  expect(found).toEqual([["b", "a"], ["c", "d", "e"], ["b", "a", "a"], ["a"]]);
});

it("updates a live query when an item is added, is removed or expires", async () => {
  const { cluster, write } = await start();
  const results = cluster.leader().live.tagged("x")[Symbol.asyncIterator]();
  const next = async () => (await cluster.run(results.next())).value?.result;
  expect(await next()).toEqual([]);
  await write((rows) => rows.set("a", { tags: ["y", "x"] }));
  expect(await next()).toEqual(["a"]);
  await write((rows) => rows.set("a", { tags: ["y"] }));
  expect(await next()).toEqual([]);
  await write((rows) => rows.set("a", { tags: ["x", "y"] }, { ttlMs: 2_000 }));
  expect([await next(), await next()]).toEqual([["a"], []]);
  expect(await write((rows) => rows.by.tag.count())).toBe(0);
  await results.return?.();
});

it("lets only one row have an item of a unique index", async () => {
  const { write } = await start();
  const set = (key: string, ...slugs: string[]) =>
    write((rows) => rows.set(key, { meta: { slugs } }));
  await set("a", "x", "y", "x");
  await set("b");
  await set("c");
  const data = { index: "slug", values: ["y"], key: "a" };
  await expect(set("b", "z", "y")).rejects.toMatchObject({ code: "UNIQUE_VIOLATION", data });
  await set("a", "z", "x");
  await set("b", "y");
  const owners = await write(({ by }) => ["x", "y", "z"].map((one) => by.slug.find([one])?.key));
  expect(owners).toEqual(["a", "b", "a"]);
});

it("is built in a rolling deploy, once no two rows share a unique item", async () => {
  const { run, leader, deploy, world } = await startDirectory(plain);
  const put = (key: number, ...email: string[]) =>
    run(leader().commands.put([[key, { email: email as never }]]));
  const status = async () => {
    await world.runFor(3_000);
    return run(leader().queries.status("email"));
  };
  const indexed = table<{ email: string[] }, number>().unique("email", ["email[]"]);
  await put(1, "a", "b");
  await put(2, "c", "b", "d");
  await deploy(indexed as never, 0, [1]);
  await put(3, "e", "f");
  await deploy(indexed as never, 0, [2, 3]);
  expect(await status()).toMatchObject({ state: "failed", problems: [{ key: 2, duplicateOf: 1 }] });
  await put(2, "c", "d");
  expect(await status()).toMatchObject({ state: "ready" });
  const owners = [..."abcdef"].map((email) => leader().queries.withEmail(email));
  expect(await run(Promise.all(owners))).toEqual([1, 1, 2, 2, 3, 3]);
});

it("rejects what it cannot index", async () => {
  const { write } = await start();
  const set = (tags: unknown) => write((rows) => rows.set("a", { tags: tags as never }));
  const list = (length: number, chars = 1) =>
    Array.from({ length }, (_, at) => String(at).padEnd(chars, "x"));
  await set(list(256));
  await expect(set(list(257))).rejects.toThrow("at most 256 items");
  await expect(set(list(70, 1_000))).rejects.toThrow("exceed 65536 bytes");
  await expect(set("x")).rejects.toThrow("needs an array");
  await expect(set([["x"]])).rejects.toThrow("for the field tags[]");
  expect(await write((rows) => rows.by.tag.count())).toBe(256);
});

it("must be declared, for one array", () => {
  expect(() => posts.index("two", ["tags[]", "meta.slugs[]"])).toThrow('at most one "[]"');
  expect(() => posts.index("inner", ["tags[].length" as never])).toThrow("at the end of a field");
  expectTypeOf<FieldPath<Post>>().toEqualTypeOf<"tags[]" | "year" | "meta.slugs[]">();
  expectTypeOf<Posts["by"]["slug"]["find"]>().parameters.toEqualTypeOf<
    [readonly [string | typeof missing]]
  >();
});
