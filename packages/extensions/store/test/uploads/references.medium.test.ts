import { noopLogger } from "@octopii/common";
import { expect, it, vi } from "vitest";
import { Overlay } from "../../src/execution/executor/overlay.ts";
import { defineStore } from "../../src/index.ts";
import { testStore } from "../../src/testing.ts";
import { countEntries, defineAlbum, forged, hourMs, notFound, type Row, read } from "./album.ts";

async function start(options = {}) {
  const store = await testStore(defineAlbum(), { logger: noopLogger, ...options });
  const upload = (content: string) => store.files.upload(Buffer.from(content));
  const has = async (ref: string) => (await store.files.stat(ref)) !== undefined;
  return Object.assign(store, { upload, has });
}

async function startAfterUpload() {
  const store = await start();
  await store.upload("first");
  return store;
}

it.each<[string, (ref: string) => Row]>([
  ["a string", (ref) => ["a", ref]],
  ["a URL", (ref) => ["a", { html: `<img src="/é/${ref}?w=1">` }]],
  ["a text with a byte order mark", (ref) => ["a", { markdown: `\ufeff![](/${ref})` }]],
  ["a text that ends in half an emoji", (ref) => ["a", `/${ref} 🙂`.slice(0, -1)]],
  ["bytes", (ref) => ["a", Buffer.from(`\xff\0${ref}`)]],
  ["a field's name", (ref) => ["a", { [ref]: 1 }]],
  ["a set in a map", (ref) => ["a", new Map([[1, new Set([ref])]])]],
  ["a key", (ref) => [`é/${ref}`, 1]],
])("keeps, checks and frees a reference in %s", async (_, toRow) => {
  await using store = await start();
  const { commands } = store;
  const ref = await store.upload("a");
  const refusal = { ...notFound, details: { refs: [forged] } };
  await expect(commands.set(toRow(forged))).rejects.toMatchObject(refusal);
  await expect(commands.later([1, toRow(forged)])).rejects.toMatchObject(refusal);
  await commands.set(toRow(ref));
  await store.advance(2 * hourMs);
  expect(await store.has(ref)).toBe(true);
  // Neither the recorded result nor the history keeps the file, or makes the reference valid.
  await commands.remove(toRow(ref)[0], { idempotencyKey: "k" });
  await store.advance(0);
  expect([await store.has(ref), countEntries(store)]).toEqual([false, 0]);
  await expect(commands.set(toRow(ref), { idempotencyKey: "j" })).rejects.toMatchObject(notFound);
  await commands.set(toRow(await store.upload("a")), { idempotencyKey: "j" });
});

it("keeps an unused upload for 24 hours by default, and takes no store time to delete it", async () => {
  await using store = await testStore(defineStore({ name: "app", tables: {} }), { now: 0 });
  const ref = await store.files.upload(Buffer.alloc(1_000_000, 1));
  await store.advance(23 * hourMs);
  expect(await read(store.files, ref)).toHaveLength(1_000_000);
  await store.advance(2 * hourMs);
  expect([await store.files.stat(ref), store.now()]).toEqual([undefined, 25 * hourMs]);
});

it.each([{ graceMs: 0 }, { graceMs: "1h" }, { grace: 1 }, 5])("refuses files: %j", (files) => {
  expect(() => defineAlbum(1, { files })).toThrow(/files must be .*graceMs/);
});

it("keeps a file until the last of its rows is gone", async () => {
  await using store = await start();
  const ref = await store.upload("a");
  await store.commands.set(["a", [ref, ref]]);
  await store.commands.set(["b", ref]);
  await store.commands.remove("b");
  await store.commands.set(["a", [ref]]);
  await store.advance(2 * hourMs);
  expect(await store.has(ref)).toBe(true);
  await store.commands.set(["a", []]);
  await store.advance(0);
  expect(await store.has(ref)).toBe(false);
});

it("follows expiry, rejections, timers, and the input and result of a job", async () => {
  await using store = await start();
  const refs = await Promise.all([..."abcd"].map(store.upload));
  const [a, b, c, d] = refs as [string, string, string, string];
  await store.commands.set(["a", a, 3 * hourMs]);
  await expect(store.commands.refuse(["b", b])).rejects.toMatchObject({ code: "NO" });
  await store.commands.later([3 * hourMs, ["c", c]]);
  const id = await store.jobs.enqueue("shout", d, { delayMs: 3 * hourMs });
  await store.advance(2 * hourMs);
  expect(await Promise.all(refs.map(store.has))).toEqual([true, false, true, true]);
  await expect(store.jobs.enqueue("shout", b)).rejects.toMatchObject(notFound);
  await store.advance(4 * hourMs);
  expect(await Promise.all(refs.map(store.has))).toEqual([false, false, true, false]);
  const result = (await store.jobs.wait(id)) as string;
  expect(await read(store.files, result)).toBe("D");
  await store.advance(4 * hourMs);
  expect(await store.has(result)).toBe(false);
});

it("checks no reference before the first upload, and lets its row be edited afterwards", async () => {
  await using store = await start();
  await store.commands.set(["a", { link: forged }]);
  expect(countEntries(store)).toBe(0);
  await store.upload("first");
  await store.commands.set(["a", { link: forged, isEdited: true }]);
  await expect(store.commands.set(["b", forged])).rejects.toMatchObject(notFound);
});

it("accepts a dead reference from a command that allows it, and then from every command", async () => {
  await using store = await start();
  const ref = await store.upload("a");
  // These share a transaction.
  const [, strict] = await Promise.allSettled([
    store.commands.quote(["a", `${forged} ${ref}`]),
    store.commands.set(["x", forged.replace("0", "1")]),
  ]);
  expect(strict).toMatchObject({ reason: notFound });
  await store.advance(2 * hourMs);
  expect(await store.has(ref)).toBe(true);
  await store.commands.move(["a", "b"]);
  await store.commands.set(["c", forged]);
  for (const key of "bc") await store.commands.remove(key);
  await expect(store.commands.set(["c", forged])).rejects.toMatchObject(notFound);
});

it("records a dead reference in a job's result or failure, without making it valid", async () => {
  await using store = await startAfterUpload();
  const invented = await store.jobs.enqueue("invent", undefined);
  const failed = await store.jobs.enqueue("openForged", undefined);
  await store.commands.forgeLater();
  await store.advance(60_000);
  expect(await store.jobs.wait(invented)).toBe(forged);
  expect(await store.queries.failure(failed)).toBe("Cannot open octopii-file-000000000000...");
  expect([await store.queries.get("forged"), countEntries(store)]).toEqual([undefined, 0]);
  await expect(store.commands.forge()).rejects.toMatchObject(notFound);
});

it("deletes a row that has as many references as a log entry can hold", async () => {
  await using store = await start({ maxEntryBytes: 64 * 1024 });
  const refs = await Promise.all(Array.from({ length: 800 }, (_, at) => store.upload(`${at}`)));
  for (let count = 10; count <= 800; count += 10)
    await store.commands.set(["a", refs.slice(0, count).join("")]);
  await store.commands.set(["a", 1]);
  expect(countEntries(store)).toBe(0);
});

it("accepts a text that ends in a cut reference, in a row, a timer and a job", async () => {
  await using store = await startAfterUpload();
  // The header of the next string is the letter "b".
  const value = [forged.slice(0, -1), "id"];
  await store.commands.set(["a", value]);
  await store.commands.later([1, ["b", value]]);
  await store.jobs.enqueue("invent", value as never);
  await store.advance(1);
  expect(await store.queries.get("b")).toEqual(value);
});

it("reads the row that a write replaces only if one of the two has a reference", async () => {
  await using store = await start();
  using peek = vi.spyOn(Overlay.prototype, "peek");
  const countReads = async (row: Row) => {
    peek.mockClear();
    await store.commands.set(row);
    return peek.mock.calls.filter(([key]) => key.startsWith("rows\0")).length;
  };
  expect(await countReads(["a", forged])).toBe(0);
  expect(await countReads(["b", await store.upload("b")])).toBe(1);
  expect(await countReads(["c", "text"])).toBe(0);
  expect(await countReads(["b", "text"])).toBe(1);
});
