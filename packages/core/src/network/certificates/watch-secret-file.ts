import { loadSecret } from "@octopii/certificates";
import { getErrorMessage } from "@octopii/common";
import type { FileSystem, Logger, Scheduler, Timer } from "@octopii/interfaces";

const intervalMs = 10_000;

interface Dependencies {
  readonly fileSystem: FileSystem;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/**
 * Warns once for each change of `secretFile`. An operator who replaces a leaked secret would
 * otherwise believe that the node rejects it. The node does not load the new one: the connections
 * of the old one would stay open, and a skipped step of a rotation would split a running cluster.
 * @param authorities - Those of the secret in use. Its own comes first, so they identify it.
 */
export function watchSecretFile(
  secretFile: string,
  authorities: string,
  { fileSystem, scheduler, logger }: Dependencies,
): Timer {
  let isCancelled = false;
  // The authorities or the error that the previous check found.
  let previous = authorities;
  const check = async (): Promise<void> => {
    let found: string;
    let isReadable = true;
    try {
      found = (await loadSecret({ secretFile, fileSystem })).authorities;
    } catch (cause) {
      found = getErrorMessage(cause);
      isReadable = false;
    }
    if (isCancelled) return;
    timer = schedule();
    if (found === previous) return;
    previous = found;
    if (found === authorities)
      logger.info({ secretFile }, "secretFile has the secret in use again");
    else if (isReadable)
      logger.warn(
        { secretFile },
        'secretFile has changed, but the node accepts the old secret until it restarts; follow "Rotate the secret" in the operations guide',
      );
    else
      logger.warn(
        { secretFile, error: found },
        "Failed to read secretFile; the node still accepts the old secret, and needs a valid file to restart",
      );
  };
  const schedule = (): Timer => scheduler.setTimer(intervalMs, () => void check());
  let timer = schedule();
  return {
    cancel() {
      isCancelled = true;
      timer.cancel();
    },
  };
}
