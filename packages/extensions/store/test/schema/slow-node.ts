// A node in its own process. From the third step on, its migration blocks for `stepMs`, or forever.
import { createStoreNode } from "../../src/index.ts";
import { defineLedger, scale } from "./ledger.ts";

const { version, stepMs, ...options } = JSON.parse(process.argv[2] as string);

const step: ReturnType<typeof scale> = (context, cursor) => {
  if (context.db.rows.get("109")?.version === 2)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, stepMs);
  return scale()(context, cursor);
};

const node = createStoreNode(defineLedger(version, version === 1 ? {} : { 2: step }), options, {
  onEvent(event) {
    if (event.type === "alarm" && event.alarm.type === "deployStuck")
      process.send?.(event.alarm.message);
  },
});
await node.start();
process.on("disconnect", () => process.exit());
