import { expect, test } from "vitest";
import { openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { rest } from "./support/calls.ts";
import { CrashDisk, type Operation } from "./support/crash-disk.ts";

async function open(
  options: Partial<WalrusOptions> = {},
  disk: CrashDisk = new CrashDisk(),
): Promise<Walrus> {
  return openWalrus({ directory: "/log", segmentBytes: 65_536, ...options }, { fileSystem: disk });
}

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const texts = (entries: readonly { payload: Uint8Array }[]): string[] =>
  entries.map(({ payload }) => new TextDecoder().decode(payload));
const numbered = (word: string, from: number, to: number): string[] =>
  Array.from({ length: to - from + 1 }, (_, at) => `${word}${from + at}`);
const fill = (log: Walrus, word: string, from: number, to: number) =>
  log.appendBatch([{ topic: "a", append: numbered(word, from, to).map(bytes) }]);

/** Blocks all operations of one kind until the returned function is called. */
function hold(disk: CrashDisk, kind: Operation): () => void {
  let go: () => void = () => undefined;
  const held = new Promise<void>((resolve) => {
    go = resolve;
  });
  disk.onIo = (operation) => (operation === kind ? held : Promise.resolve());
  return go;
}

/** Replaces entries 3 to 10. */
const replace = (log: Walrus) =>
  log.appendBatch([
    { topic: "a", truncateBack: 3 },
    { topic: "a", append: numbered("new", 3, 10).map(bytes) },
  ]);

test.each(["at-most-once", "at-least-once"] as const)(
  "rewinds a cursor created before its topic on back truncation: %s",
  async (mode) => {
    const log = await open();
    const cursor = log.cursor("a", "c", { mode });
    await fill(log, "old", 1, 10);
    await cursor.seek(8);
    await log.truncateBack("a", 3);
    expect(cursor.position).toBe(3);
    await fill(log, "new", 3, 10);
    expect(texts(await cursor.consume())).toEqual(numbered("new", 3, 10));
    await log.close();
  },
);

test("rewinds a cursor first read while its topic was being written", async () => {
  const log = await open();
  const cursor = log.cursor("a", "c", { mode: "at-most-once" });
  const filling = fill(log, "old", 1, 5);
  const cutting = log.truncateBack("a", 5);
  expect(texts(await cursor.consume())).toEqual(numbered("old", 1, 4));
  await Promise.all([filling, cutting]);
  await log.truncateBack("a", 2);
  await fill(log, "new", 2, 6);
  expect(texts(await cursor.consume())).toEqual(numbered("new", 2, 6));
  await log.close();
});

test("does not skip replacement entries after a rejected seek", async () => {
  const disk = new CrashDisk();
  const log = await open({ maxRecordBytes: 2000, maxQueuedBytes: 3000 }, disk);
  await fill(log, "old", 1, 10);
  const cursor = log.cursor("a", "c".repeat(200), { mode: "at-most-once" });
  await cursor.consume({ maxEntries: 7 });
  let go = hold(disk, "write");
  const replacing = replace(log);
  await rest(5);
  // The seek waits for the truncation. This append resolves just before it, and fills the queue.
  const filling = log.append("b", bytes("1")).then(() => {
    go = hold(disk, "write");
    return Promise.all([2000, 900].map((length) => log.append("b", new Uint8Array(length))));
  });
  const seeking = cursor.seek(9);
  go();
  await expect(seeking).rejects.toMatchObject({ code: "OCTOPII_WALRUS_BUSY" });
  go();
  await Promise.all([replacing, filling]);
  expect(cursor.position).toBe(3);
  expect(texts(await cursor.consume())).toEqual(numbered("new", 3, 10));
  await log.close();
});

test("rewinds a queued seek on back truncation", async () => {
  const disk = new CrashDisk();
  const log = await open({}, disk);
  await fill(log, "old", 1, 10);
  const cursor = log.cursor("a", "c", { mode: "at-most-once" });
  const go = hold(disk, "read");
  const calls = [cursor.peek(), cursor.seek(8)];
  await replace(log);
  go();
  await Promise.all(calls);
  expect(texts(await cursor.consume())).toEqual(numbered("new", 3, 10));
  await log.close();
});

test("starts a new cursor after consumed entries whose drop is still queued", async () => {
  const disk = new CrashDisk();
  await using log = await open({ retention: "consumed" }, disk);
  await fill(log, "old", 1, 10);
  const billing = log.cursor("a", "billing");
  await billing.consume();
  let go: () => void = () => undefined;
  const held = new Promise<void>((resolve) => {
    go = resolve;
  });
  // Blocks only the write of the drop, which follows that of the checkpoint.
  disk.onIo = async (operation) => {
    if (operation === "write" && log.bounds("a").first > 1) await held;
  };
  await billing.checkpoint(10);
  const mail = log.cursor("a", "mail");
  const start = mail.position;
  const peeked = await mail.peek({ maxEntries: 3 });
  const consumed = mail.consume({ maxEntries: 3 });
  go();
  expect([start, peeked, await consumed]).toEqual([11, [], []]);
  await fill(log, "new", 11, 12);
  expect(texts(await mail.consume())).toEqual(["new11", "new12"]);
});

test("starts a new cursor at a queued front truncation past the end", async () => {
  await using log = await open();
  await fill(log, "old", 1, 10);
  const written = Promise.all([log.truncateFront("a", 20), fill(log, "new", 20, 21)]);
  const cursor = log.cursor("a", "c");
  const first = cursor.tail().next();
  await written;
  expect(await first).toMatchObject({ value: { index: 20 } });
});

test.for(["consume", "entries", "tail", "peek"] as const)(
  "a restart keeps a cursor whose %s() found nothing, unless it only peeked",
  async (method) => {
    const disk = new CrashDisk();
    const first = await open({}, disk);
    const cursor = first.cursor("a", "billing");
    if (method === "entries") await cursor.entries().next();
    else if (method !== "tail") await cursor[method]();
    const waiting = method === "tail" ? cursor.tail().next() : null;
    if (waiting !== null) await expect.poll(() => first.cursors("a").size).toBe(1);
    await first.close();
    await waiting;

    await using log = await open({}, disk);
    await fill(log, "order", 1, 10);
    const truncated = log.truncateFront("a", 6);
    if (method === "peek") await truncated;
    else await expect(truncated).rejects.toThrow('Cursor "billing"');
    expect(log.bounds("a").first).toBe(method === "peek" ? 6 : 1);
  },
);

test("refuses a seek to consumed entries, also while their drop is still queued", async () => {
  const log = await open({ retention: "consumed" });
  const cursor = log.cursor("a", "c");
  await fill(log, "old", 1, 10);
  await cursor.seek(0);
  for await (const { index } of cursor.entries()) await cursor.ack(index);
  const refusal = { code: "OCTOPII_WALRUS_TRUNCATED", details: { topic: "a", from: 6, first: 11 } };
  await expect(cursor.seek(6)).rejects.toMatchObject(refusal);
  await fill(log, "new", 11, 12);
  await expect(cursor.seek(6)).rejects.toMatchObject(refusal);
  expect(texts(await cursor.consume())).toEqual(numbered("new", 11, 12));
  await log.close();
});

test("keeps the entries of a seek that is being stored", async () => {
  const disk = new CrashDisk();
  const log = await open({ retention: "consumed" }, disk);
  const [ahead, behind] = [log.cursor("a", "ahead"), log.cursor("a", "behind")];
  await fill(log, "old", 1, 10);
  await ahead.seek(11);
  const go = hold(disk, "write");
  const passing = behind.seek(11);
  await rest(5);
  const seeking = ahead.seek(6);
  await rest(5);
  const truncating = expect(log.truncateFront("a", 11)).rejects.toThrow('"ahead" of topic "a"');
  go();
  await Promise.all([passing, seeking, truncating]);
  await log.append("b", bytes("after any drop"));
  expect(texts(await ahead.consume())).toEqual(numbered("old", 6, 10));
  await log.close();
});
