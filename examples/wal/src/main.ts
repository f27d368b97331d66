/**
 * A tour of the write-ahead log. The argument is the log's directory; a second run continues from
 * the first.
 */
import { openWalrus } from "@octopii/walrus";

const directory = process.argv[2] ?? "data";
const bytes = (text: string) => new TextEncoder().encode(text);
const text = (payload: Uint8Array) => new TextDecoder().decode(payload);
const texts = (entries: readonly { payload: Uint8Array }[]) =>
  entries.map(({ payload }) => text(payload)).join(", ");

// Concurrent appends to any topics share one fsync. An acknowledged entry is on stable storage.
let log = await openWalrus({ directory });
const before = log.count("orders");
console.log(before === 0 ? "a new log" : `${before} orders from earlier runs`);
await Promise.all([
  log.append("orders", bytes("tea")),
  log.append("orders", bytes("coffee")),
  log.append("audit", bytes("two orders came in")),
]);

// A batch is atomic across topics, even after a crash.
await log.appendBatch([
  { topic: "orders", append: ["cocoa", "milk", "water"].map(bytes) },
  { topic: "audit", append: [bytes("three more")] },
]);
console.log(`orders: ${log.count("orders")}, audit: ${log.count("audit")}`);

// At most once: the position is durable before the entries are returned, so none is
// delivered twice.
const billing = log.cursor("orders", "billing", { mode: "at-most-once" });
const peeked = await billing.peek({ maxEntries: 2 }); // does not advance the cursor
console.log(`peek: ${texts(peeked)}`);
const billed = await billing.consume({ maxEntries: 2 });
console.log(`billing: ${texts(billed)}`);

// At least once (the default): entries are delivered again until `ack()` acknowledges them.
const shipping = log.cursor("orders", "shipping");
const shipped = await shipping.consume({ maxEntries: 3 });
console.log(`shipping: ${texts(shipped)}`);
for (const { index } of shipped) await shipping.ack(index);

// Entries and cursor positions survive a restart.
await log.close();
log = await openWalrus({ directory });
for (const name of ["billing", "shipping"]) {
  const cursor = log.cursor("orders", name);
  const entries = await cursor.consume();
  console.log(`${name} resumes: ${texts(entries)}`);
  for (const { index } of entries) await cursor.ack(index);
}

// Read by index, in reverse, and with an iterator.
const { first, next } = log.bounds("orders");
const newest = await log.readReverse("orders", next - 1, { maxEntries: 1 });
console.log(`the newest: ${texts(newest)}`);
let bytesRead = 0;
for await (const { payload } of log.entries("orders", first)) bytesRead += payload.length;
console.log(`${next - first} orders, ${bytesRead} bytes`);

// Truncating entries that are no longer needed lets the log delete their files.
await log.truncateFront("audit", log.bounds("audit").next);
console.log(`audit: ${log.count("audit")}, closed cleanly before: ${log.status().recovery.clean}`);
await log.close();
