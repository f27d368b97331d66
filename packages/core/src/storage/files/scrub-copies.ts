import { sleep } from "@octopii/common";
import type { NodeParts } from "../../context/node-parts.js";
import type { CopyReader } from "./copy-reader.js";

const firstPassMs = 60_000;
const betweenPassesMs = 24 * 3_600_000;
/** About 4 MB and at most 20 files a second, which neither the disk nor the event loop notices. */
const bytesPerMs = 4_000;
const minPauseMs = 50;

/** Reads every copy slowly, so that damage is repaired while the other members' copies are good. */
export async function scrubCopies(
  { clock, scheduler, group }: NodeParts,
  reader: CopyReader,
  closed: AbortSignal,
): Promise<void> {
  const catalog = group.stateMachine.files;
  await sleep(scheduler, firstPassMs, closed);
  while (!closed.aborted) {
    const { published } = catalog.view();
    // A node that restarts often would never reach the end, so each pass starts somewhere else.
    const first = Math.floor(clock.wallTime()) % published.length;
    for (const file of [...published.slice(first), ...published.slice(0, first)]) {
      if (closed.aborted) return;
      try {
        for await (const { length } of reader.readOwn({ ...file, start: 0, end: file.size })) {
          await sleep(scheduler, Math.max(minPauseMs, Math.ceil(length / bytesPerMs)), closed);
          // A reader keeps a deleted copy on the disk, and this one may take hours.
          if (catalog.isGone(file.id)) break;
        }
      } catch {
        // The reader has reported any damage.
        await sleep(scheduler, minPauseMs, closed);
      }
    }
    await sleep(scheduler, betweenPassesMs, closed);
  }
}
