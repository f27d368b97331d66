import { excludeDebuggerPauses } from "@octopii/system";
import type { StoreNodeOptions } from "../store-node.js";

/**
 * Stops time at breakpoints if the node is for development and has no peers, whose clocks would
 * keep running. A configured cluster of one node counts only under `NODE_ENV=development`.
 * @param isSingle - Whether no option describes a cluster.
 */
export function allowDebugging(
  { members, join, discovery }: Partial<StoreNodeOptions>,
  isSingle: boolean,
): void {
  const mode = process.env.NODE_ENV;
  const isAlone = members?.length === 1 && !join && !discovery;
  if (isSingle ? mode !== "production" : isAlone && mode === "development") excludeDebuggerPauses();
}
