/**
 * A tour of the write-ahead log. The argument is the log's directory; a second run continues from
 * the first.
 */
import { openWalrus, type WalrusEntry } from "@octopii/walrus";

const directory = process.argv[2] ?? "data";
const bytes = (text: string) => Buffer.from(text);
const texts = (entries: readonly WalrusEntry[]) =>
  entries.map(({ payload }) => payload.toString()).join(", ");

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

// At most once: the position is durable before an entry is yielded, so none is delivered twice.
const billed: WalrusEntry[] = [];
for await (const entry of log.cursor("orders", "billing", { mode: "at-most-once" }).entries()) {
  billed.push(entry);
  if (billed.length === 2) break;
}
console.log(`billing: ${texts(billed)}`);

// At least once (the default): an entry is delivered again until `ack()` acknowledges it.
const shipping = log.cursor("orders", "shipping");
const shipped: WalrusEntry[] = [];
for await (const entry of shipping.entries()) {
  if (entry.payload.toString() === "coffee") continue; // Out of stock for now.
  shipped.push(entry);
  await shipping.ack(entry.index);
}
console.log(`shipping: ${texts(shipped)}`);

// Entries and acknowledgements survive a restart.
await log.close();
log = await openWalrus({ directory });
for (const name of ["billing", "shipping"]) {
  const cursor = log.cursor("orders", name);
  const resumed: WalrusEntry[] = [];
  for await (const entry of cursor.entries()) {
    resumed.push(entry);
    await cursor.ack(entry.index);
  }
  console.log(`${name} resumes: ${texts(resumed)}`);
}

// `tail()` waits for entries that do not exist yet.
const appended = log.append("audit", bytes("all shipped"));
for await (const { payload } of log.tail("audit", log.bounds("audit").next - 1)) {
  console.log(`tail: ${payload.toString()}`);
  break;
}
await appended;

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
