/**
 * The process that writes during bulk reads, so that the reader's own work does not delay it. Its
 * argument is the options of `connect()` as JSON. It responds to each message with the longest
 * time that a write has taken since the previous message, in milliseconds.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type coordinationStore, createCoordinator } from "@octopii/coordination";
import { connect } from "@octopii/store";

const { kv } = createCoordinator(
  connect<typeof coordinationStore>(JSON.parse(process.argv[2] ?? "")),
);
await kv.put("writer", "");
let startedAt = Number.POSITIVE_INFINITY;
let longestMs = 0;
process.on("message", () => {
  process.send?.(Math.max(longestMs, performance.now() - startedAt));
  longestMs = 0;
});
process.on("disconnect", () => process.exit());
process.send?.(0);
for (;;) {
  startedAt = performance.now();
  await kv.put("writer", "", { timeoutMs: 600_000 });
  longestMs = Math.max(longestMs, performance.now() - startedAt);
  startedAt = Number.POSITIVE_INFINITY;
  await sleep(20);
}
