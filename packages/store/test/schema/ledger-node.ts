// A node of the ledger in its own process. It responds to each message with a hash of its rows.
import { createHash } from "node:crypto";
import { memoryEngine, startNode } from "../../src/index.js";
import { defineLedger, scale } from "./ledger.js";

const { version, ...options } = JSON.parse(process.argv[2] as string);
const engine = memoryEngine();
const node = await startNode(defineLedger(version, version === 2 ? { 2: scale() } : {}), {
  ...options,
  engine,
});
process.on("message", () => {
  const hash = createHash("sha256");
  for (const [key, value] of engine.range("", "\xff", false)) hash.update(key).update(value);
  process.send?.(hash.digest("hex"));
});
process.on("disconnect", () => void node.close());
process.send?.("started");
