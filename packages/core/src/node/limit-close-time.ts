import { settlesWithin } from "@octopii/common";
import type { Settings } from "../options/settings.js";
import { CoreError } from "../types/errors.js";

/** Settles like a node's shutdown, or rejects with `TIMEOUT` after `closeTimeoutMs`. */
export async function limitCloseTime(
  { config, dependencies }: Settings<"scheduler" | "tasks">,
  shutdown: Promise<void>,
): Promise<void> {
  if (await settlesWithin(shutdown, config.closeTimeoutMs, dependencies.scheduler)) return;
  // Stops the timers. The files are closed later, if the disk recovers.
  void dependencies.tasks.close();
  const message = `Node ${config.id} did not close within ${config.closeTimeoutMs} ms: the disk or the state machine does not respond. ${config.directory} may still be locked. Check the disk and end the process; acknowledged writes are safe.`;
  throw new CoreError("OCTOPII_TIMEOUT", message, { outcome: "unknown" });
}
