import type { Connection, Scheduler, Timer } from "@octopii/interfaces";

/** More than keep-alives and acknowledgements add up to. */
const minTransferBytes = 16 * 1024;

/**
 * Calls `onSilent` after `delayMs`, unless the peer is sending data, as it is during a large
 * response on a slow link. The watch then continues.
 */
export function watchSilence(
  scheduler: Scheduler,
  connection: Connection,
  delayMs: number,
  onSilent: () => void,
): Timer {
  let received: number | null = null;
  const check = (): void => {
    const before = received;
    received = connection.stats().bytesReceived;
    if (before !== null && received - before < minTransferBytes) onSilent();
    else timer = scheduler.setTimer(delayMs / 2, check);
  };
  let timer = scheduler.setTimer(delayMs / 2, check);
  return { cancel: () => timer.cancel() };
}
