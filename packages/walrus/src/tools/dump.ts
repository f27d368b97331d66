import { aFunction, checkArgument, checkOptions } from "@octopii/common";
import { corruptionError } from "../errors.ts";
import type { LogDirectory } from "../recovery/directory.ts";
import { type DumpedRecord, emitRecords, RecordReceiver } from "./dumped-record.ts";
import {
  checkToolArguments,
  type Progress,
  readWithRetry,
  type ToolDependencies,
} from "./log-directory.ts";
import { Replayer, type VerifyReport } from "./replay.ts";

/** Options of {@link dumpWalrus}. */
export interface DumpOptions {
  /** Called periodically with the number of bytes read. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
  /**
   * Backpressure: awaited after the records of each frame. Must not reject. Default: no waiting.
   */
  readonly ready?: (() => Promise<void>) | undefined;
}

/** The result of {@link dumpWalrus}. */
export interface DumpReport {
  /**
   * False if a writer removed segments before they were fully dumped. Records may then be missing,
   * including live entries, which move to newer segments.
   */
  readonly isComplete: boolean;
}

/**
 * Calls `onRecord` for every record of a log, in order. After corruption in a sealed segment,
 * continues with the next segment. Read-only and takes no lock. If the log is in use, segments
 * removed during the dump are skipped and `isComplete` is false.
 * @param onRecord - its error rejects the call. Promises that it returns are awaited after each
 *   frame, so the calls for one frame overlap.
 * @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT` at the end if any data was corrupt, even dead
 *   data; `OCTOPII_WALRUS_UNSUPPORTED_VERSION`, `OCTOPII_WALRUS_IO_FAILED`
 */
export async function dumpWalrus(
  directory: string,
  onRecord: (record: DumpedRecord) => void,
  options: DumpOptions = {},
  dependencies: ToolDependencies = {},
): Promise<DumpReport> {
  checkToolArguments("dumpWalrus()", directory, dependencies);
  checkArgument("dumpWalrus()", "onRecord", onRecord, aFunction);
  checkOptions("dumpWalrus()", options, { onProgress: aFunction, ready: aFunction });
  const { onProgress, ready } = options;
  const names = new Map<number, string>();
  const receiver = new RecordReceiver(onRecord);
  // The last record emitted. If the log has to be reread, the dump resumes after it.
  let last = { segment: 0, offset: 0 };
  const emit = (record: DumpedRecord): void => {
    const { segment, offset } = record;
    if (segment < last.segment || (segment === last.segment && offset <= last.offset)) return;
    last = record;
    receiver.emit(record);
  };
  // `lastBefore` is `last` at the start of the current attempt. `newest` is the last segment that
  // existed when the dump began.
  let lastBefore = last;
  let newest = 0;
  let isComplete = true;
  const dump = async (
    log: LogDirectory,
  ): Promise<Pick<VerifyReport, "problem" | "deadCorruption">> => {
    lastBefore = last;
    receiver.rethrow();
    const { segments } = log.contents;
    if (last.segment === 0) newest = segments.at(-1) ?? 0;
    else if ((segments[0] ?? 0) > last.segment) isComplete = false;
    // All segments that existed at the start are gone. A slow receiver would never catch up with
    // the new ones.
    if ((segments[0] ?? 0) > newest) return { problem: null, deadCorruption: [] };
    return new Replayer(log, {
      onFrame: (frame, segment, records) => emitRecords(frame, segment, records, names, emit),
      onProgress,
      ready: async () => {
        await receiver.settle();
        await ready?.();
      },
    }).run();
  };
  const madeProgress = (): boolean => last !== lastBefore;
  const dumped = readWithRetry(
    directory,
    dependencies,
    dump,
    (replay) => replay.problem === null,
    madeProgress,
  );
  const { problem, deadCorruption } = await dumped.catch(async (error: unknown) => {
    await receiver.settle();
    throw error;
  });
  await receiver.settle();
  if (problem !== null) throw problem;
  const [corruption] = deadCorruption;
  if (corruption !== undefined)
    throw corruptionError(
      corruption.file,
      corruption.offset,
      corruption.problem,
      "The skipped records are no longer live.",
    );
  return { isComplete };
}
