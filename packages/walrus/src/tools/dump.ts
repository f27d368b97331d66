import { corruptionError } from "../errors.js";
import { type DumpedRecord, RecordReceiver, recordsOf, TopicNames } from "./dumped-record.js";
import { type LogDirectory, type Progress, readInUse, type ToolDependencies } from "./log-directory.js";
import { type Replay, Replayer } from "./replay.js";

/** Options of {@link dumpWalrus}. */
export interface DumpOptions {
  readonly onProgress?: ((progress: Progress) => void) | undefined;
  /** Waited for after the records of each frame, so that a slow receiver need not hold more than those. Must not reject. Default: no waiting. */
  readonly ready?: (() => Promise<void>) | undefined;
}

/** How {@link dumpWalrus} ended. */
export interface DumpReport {
  /** False if a writer removed segments before they were known to be given. Records may be missing then, live ones too: they move to newer segments. */
  readonly isComplete: boolean;
}

/**
 * Gives every record of the log in a directory, in order, to `onRecord`. Where a sealed segment is corrupt, it goes on with the next one. Changes
 * nothing and takes no lock: of a log that is in use, segments that are removed meanwhile are left out, and the report says so.
 * @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT` at the end if anything was corrupt, even if it does not count any more, `OCTOPII_WALRUS_UNSUPPORTED_VERSION`, `OCTOPII_WALRUS_IO_FAILED`
 */
export async function dumpWalrus(
  directory: string,
  onRecord: (record: DumpedRecord) => void,
  { onProgress, ready }: DumpOptions = {},
  dependencies: ToolDependencies = {},
): Promise<DumpReport> {
  const names = new TopicNames();
  const receiver = new RecordReceiver(onRecord);
  // The last record that was given: a log that is read anew goes on behind it.
  let last = { segment: 0, offset: 0 };
  const give = (record: DumpedRecord): void => {
    const { segment, offset } = record;
    if (segment < last.segment || (segment === last.segment && offset <= last.offset)) return;
    last = record;
    receiver.give(record);
  };
  let lastBefore = last;
  let newest = 0;
  let isComplete = true;
  const dump = async (log: LogDirectory): Promise<Pick<Replay, "problem" | "deadCorruption">> => {
    lastBefore = last;
    receiver.rethrow();
    const { segments } = log.contents;
    if (last.segment === 0) newest = segments.at(-1) ?? 0;
    else if ((segments[0] ?? 0) > last.segment) isComplete = false;
    // All that was there at the beginning is gone. A slow receiver would never catch up with what has come since.
    if ((segments[0] ?? 0) > newest) return { problem: null, deadCorruption: [] };
    return new Replayer(log, {
      onFrame: (frame, segment, records) => {
        names.learn(records);
        recordsOf(frame, segment, records, names, give);
      },
      onProgress: (progress) => onProgress?.(progress),
      ready,
    }).run();
  };
  const gotOn = (): boolean => last !== lastBefore;
  const dumped = readInUse(directory, dependencies, dump, (replay) => replay.problem === null, gotOn);
  const { problem, deadCorruption } = await dumped.catch((error: unknown) => {
    receiver.rethrow();
    throw error;
  });
  if (problem !== null) throw problem;
  const [corruption] = deadCorruption;
  if (corruption !== undefined)
    throw corruptionError(
      corruption.file,
      corruption.offset,
      corruption.problem,
      "What was left out does not count any more.",
    );
  return { isComplete };
}
