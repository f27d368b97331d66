import { restoreNode, startNode } from "@octopii/store";
import { tracker } from "./tracker.ts";

const { restoreFrom, ...options } = JSON.parse(process.argv[2] as string);
if (restoreFrom !== undefined) await restoreNode(tracker, restoreFrom, options);
const node = await startNode(tracker, options);
process.on("disconnect", () => process.exit());
process.on("message", async ({ backupTo }: { backupTo?: string }) => {
  if (backupTo !== undefined) await node.backup(backupTo);
  process.send?.(node.isExecuting);
});
process.send?.("started");
