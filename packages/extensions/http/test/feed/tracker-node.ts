import { restoreNode, startNode } from "@octopii/store";
import { tracker } from "./tracker.ts";

const { restoreFrom, ...options } = JSON.parse(process.argv[2] as string);
if (restoreFrom !== undefined) await restoreNode(tracker, restoreFrom, options);
const node = await startNode(tracker, options);
process.on("disconnect", () => process.exit());
async function respond({ backupTo }: { backupTo?: string }): Promise<void> {
  if (backupTo !== undefined) await node.backup(backupTo);
  process.send?.(node.isExecuting);
}
process.on("message", (message: { backupTo?: string }) => void respond(message));
process.send?.("started");
