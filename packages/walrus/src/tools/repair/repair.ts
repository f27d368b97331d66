import { aFunction, anObject, aPath, boolean, checkDecision, checkOptions } from "@octopii/common";
import type { FileLock } from "@octopii/interfaces";
import { systemRandom } from "@octopii/system";
import { asWalrusError, type WalrusError } from "../../errors.ts";
import { logIdBytes, unacceptedLossName } from "../../format/format.ts";
import { SegmentFiles } from "../../read/segment-files.ts";
import { checkNoPendingRepair, lockLog } from "../../recovery/directory.ts";
import { removeIfExists } from "../../write/atomic-file.ts";
import { checkToolArguments, listLog } from "../log-directory.ts";
import { Replayer } from "../replay.ts";
import { readDamagedLog } from "./read-damaged-log.ts";
import { replaceLog, resumeReplacement } from "./replace-log.ts";
import type { RepairDependencies, RepairOptions, RepairReport } from "./types.ts";

const optionRules = {
  dryRun: boolean,
  acceptLoss: boolean,
  source: aPath,
  select: aFunction,
  onProgress: aFunction,
};

const unchanged: RepairReport = {
  changed: false,
  problem: null,
  lost: [],
  moved: [],
  suspectTopics: [],
  otherLosses: [],
  backup: null,
  newLogId: null,
};

/**
 * Repairs a corrupt log by copying every intact entry into a new log, which needs as much free
 * space. The old files move to `repair-backup-N` in the directory. A valid log is left unchanged.
 *
 * A topic cannot have gaps, so it keeps the entries after its last gap. Each earlier range moves to
 * a new topic, `NAME.salvaged-N`. A log whose end is missing reverts to that point, so entries that
 * were truncated or replaced later reappear.
 *
 * Reading a topic that may have lost entries fails with `OCTOPII_WALRUS_DATA_LOSS` until a call
 * with `acceptLoss`. The log also gets a new ID, so opening it with the old `expectedLogId` fails.
 * After a crash or an error, call this function again. Run it as the user who owns the log.
 *
 * Lost entries at the end of a topic free their indexes for reuse. A lost acknowledgement repeats
 * its entry, and a lost truncation or deletion can bring entries back. A topic whose name is lost
 * becomes `(topic N)`.
 * @throws {WalrusError} `OCTOPII_WALRUS_LOCKED` if the log is in use, `OCTOPII_WALRUS_CORRUPT` if
 *   nothing can be salvaged, `OCTOPII_WALRUS_UNSUPPORTED_VERSION`, `OCTOPII_WALRUS_IO_FAILED`, or
 *   `OCTOPII_WALRUS_REPAIR_INTERRUPTED` from a dry run
 */
export async function repairWalrus(
  directory: string,
  options: RepairOptions = {},
  dependencies: RepairDependencies = {},
): Promise<RepairReport> {
  checkToolArguments("repairWalrus()", directory, dependencies);
  checkOptions("repairWalrus()", options, optionRules);
  const { fileSystem } = await listLog(directory, dependencies);
  const lock = await lockLog(fileSystem, directory);
  try {
    const report = await repairLocked(directory, options, dependencies, lock);
    if (options.acceptLoss && !options.dryRun) {
      await lock
        .confirm()
        .then(() => removeIfExists(fileSystem, `${directory}/${unacceptedLossName}`))
        .then(() => fileSystem.syncDirectory(directory))
        .catch((error: unknown) => {
          throw asWalrusError(error, "accept the loss in", directory);
        });
    }
    return report;
  } finally {
    await lock.release();
  }
}

async function repairLocked(
  directory: string,
  options: RepairOptions,
  dependencies: RepairDependencies,
  lock: FileLock,
): Promise<RepairReport> {
  const { dryRun = false, source = directory, select } = options;
  // Either option replaces even a valid log, with contents that may differ from its own.
  const isForced = source !== directory || select !== undefined;
  // The lock is provisional until `confirm()`, which must precede the first change.
  const modify = (change: () => Promise<RepairReport>): Promise<RepairReport> =>
    lock
      .confirm()
      .then(change)
      .catch((error: unknown) => {
        throw asWalrusError(error, "repair the log in", directory);
      });
  const target = await listLog(directory, dependencies);
  if (target.contents.hasPendingRepair && !dryRun) {
    const resumed = await modify(() => resumeReplacement(target));
    if (!isForced) return resumed;
  }
  const log = await listLog(source, dependencies);
  checkNoPendingRepair(log);
  const { problem, logId: id } = await new Replayer(log, options).run();
  if (problem === null && !isForced) return unchanged;
  const files = new SegmentFiles(log.fileSystem, source);
  try {
    const {
      contents: salvaged,
      intactLogId,
      segmentBytes,
      loss: found,
      ...losses
    } = await readDamagedLog(log, files, select !== undefined);
    const isUnreadable = intactLogId === null && salvaged.topics.length === 0;
    if (problem !== null && isUnreadable && select === undefined) throw problem;
    const contents = checkDecision(
      "select()",
      select ? await select(salvaged) : salvaged,
      anObject,
    );
    const suspectTopics = [...found.places].flatMap(([name, at]) => (at.length > 0 ? [name] : []));
    const isSuspect = suspectTopics.length > 0 || found.mayLackTopics;
    // A stored loss blocks reads until it is accepted. Passing `select` implies that acceptance.
    const loss = isSuspect && select === undefined ? found : null;
    const report = {
      ...unchanged,
      ...losses,
      suspectTopics,
      changed: true,
      problem: problem && describeProblem(problem),
    };
    if (dryRun) return report;
    const keepsId = intactLogId !== null && !isForced;
    // A seeded generator may repeat its sequence, and the ID must differ from the old one.
    const random = (dependencies.random ?? systemRandom).fork(`repair ${id}`);
    const logId = keepsId ? intactLogId : random.bytes(logIdBytes);
    // The marker of an earlier repair that lost data carries over, even if this one loses nothing.
    const lostData = !keepsId || log.contents.hasRepairMarker;
    const newLogId = keepsId ? null : logId.toHex();
    return await modify(() =>
      replaceLog(
        target,
        { contents, logId, lostData, loss, segmentBytes },
        { ...report, newLogId },
      ),
    );
  } finally {
    await files.close();
  }
}

/** Omits the error's "Nothing was changed" advice, which does not apply to a repair. */
function describeProblem({ details }: WalrusError): string {
  return `${details?.file}, offset ${details?.offset}: ${details?.problem}.`;
}
