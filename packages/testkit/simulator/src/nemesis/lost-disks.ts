import { isDeepStrictEqual } from "node:util";
import type { DiskImage } from "@octopii/testing";
import { logDirectory, type SimulatedMember } from "../cluster/simulated-member.ts";
import type { BadDiskCheck, Verdict } from "./bad-disk-checks.ts";
import { getCauseCodes, isExpectedError } from "./expected-errors.ts";
import type { FaultContext, Injection } from "./fault.ts";

const logMissing = "OCTOPII_RAFT_SERVER_LOG_MISSING";
/**
 * Errors for corruption that shows as an inconsistency: the directory refers to another log, or a
 * snapshot is ahead of a log that lost its last synced write.
 */
const inconsistencyCodes: readonly string[] = [logMissing, "OCTOPII_RAFT_STORAGE_INCONSISTENT"];
/** How long an operator waits for a node to close. */
const closingMs = 200;

const failedWith = (error: unknown): Verdict => ({
  wrong: `failed with ${String(error)} (${getCauseCodes(error).join(", ")})`,
});

/**
 * Starts a member on a stale backup. Nodes cannot detect that, so it is partitioned from all
 * members. It must start, and its responses to clients are checked like any others.
 */
export function createStaleBackupCheck(member: SimulatedMember, backup: DiskImage): BadDiskCheck {
  return {
    member,
    what: "a stale backup",
    prepare: () => member.process.disk.restore(backup),
    started: () => ({ mark: "node ran on stale backup" }),
    failed: failedWith,
  };
}

/**
 * Lets a member run on a corrupt disk for a while, then closes or crashes it and restarts it. It
 * must start recovering, fail to start and leave a corrupt log unchanged, or have lost nothing. The
 * last is required only after a clean close: otherwise a misdirected write looks like a torn one.
 */
export function restartOnCorruptDisk(
  context: FaultContext,
  { member, random, durationMs }: Injection,
): void {
  const { disk } = member.process;
  const log = (): DiskImage => new Map([...disk.durableImage()].filter(([path]) => isInLog(path)));
  let before: DiskImage = new Map();
  let applied = 0;
  context.later(durationMs, () => {
    if (!member.isStarted || member.process.state !== "running" || random.chance(1, 3)) return;
    applied = member.node?.status().appliedIndex ?? 0;
    member.leave();
  });
  const check: BadDiskCheck = {
    member,
    what: "a corrupt disk",
    prepare: () => {
      before = log();
      if (!before.has(`${logDirectory}/closed.mark`)) applied = 0;
    },
    started: (node) => {
      const { lastIndex, isRecovering } = node.status();
      if (isRecovering) return { mark: "node rejected corrupt disk" };
      if (lastIndex < applied)
        return {
          wrong: `started with a log that ends at ${lastIndex}, but had applied ${applied}`,
        };
      return { mark: "node started despite corruption" };
    },
    failed: (error) => {
      const codes = getCauseCodes(error);
      if (
        !isExpectedError(member, error) &&
        !codes.some((code) => inconsistencyCodes.includes(code))
      )
        return failedWith(error);
      if (codes[0] === "OCTOPII_WALRUS_CORRUPT" && !isDeepStrictEqual(log(), before))
        return { wrong: "rejected its log but modified it" };
      return { mark: "node rejected corrupt disk" };
    },
  };
  context.badDiskChecks.schedule(check, durationMs + closingMs);
}

/** Whether a file belongs to the WAL. */
export const isInLog = (path: string): boolean => path.startsWith(`${logDirectory}/`);

/** Returns the length of a file without the zeros that preallocate a segment. */
export const countUsedBytes = (bytes: Uint8Array): number =>
  bytes.findLastIndex((byte) => byte !== 0) + 1;
