import { settlesWithin } from "@octopii/common";
import type { NodeContext } from "../context/node-context.js";
import { CoreError } from "../types/errors.js";

/** Settles like a node's shutdown, or rejects with `TIMEOUT` after `closeTimeoutMs`. */
export async function limitCloseTime(
  { config, dependencies }: NodeContext,
  shutdown: Promise<void>,
): Promise<void> {
  if (await settlesWithin(shutdown, config.closeTimeoutMs, dependencies.scheduler)) return;
  // Stops the timers. The files are closed later, if the disk recovers.
  void dependencies.tasks.close();
  const message = `Node ${config.id} did not close within ${config.closeTimeoutMs} ms: the disk or the state machine does not respond. ${config.directory} may still be locked. Check the disk and end the process; acknowledged writes are safe.`;
  throw new CoreError("OCTOPII_TIMEOUT", message, { outcome: "unknown" });
}
