import type { DiskImage } from "@octopii/testing";
import { dataDirectory, logDirectory, type SimulatedMember } from "../cluster/simulated-member.js";
import type { BadDiskCheck, Verdict } from "./bad-disk-checks.js";
import { getCauseCodes, isExpectedError, isSameImage } from "./expected-errors.js";
import type { FaultContext, Injection } from "./fault.js";

/** The file that records a node's identity and its known peers. */
export const identityPath: string = `${dataDirectory}/node.json`;
const logMissing = "OCTOPII_CORE_LOG_MISSING";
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
 * Starts an initial member's ID on an empty disk. Peers that know the member must reject it, and a
 * leader that knows it must make it stop.
 */
export function createEmptyDiskCheck(
  { fleet, atlas }: FaultContext,
  member: SimulatedMember,
  isDuplicate: boolean,
): BadDiskCheck {
  return {
    member,
    isDuplicate,
    what: "an empty disk",
    peers: () =>
      fleet.members.filter(
        (other) => !atlas.has(other) && other.outOfService === null && knowsPeer(other, member),
      ),
    requiresVerdict: (peers) => {
      const leader = fleet.leader();
      if (leader === null) return true;
      return (
        peers.includes(leader.member) &&
        leader.status.members.some(
          ({ id, membership }) => id === member.id && membership === "voter",
        )
      );
    },
    prepare: () => {
      if (!isDuplicate) member.process.disk.restore(new Map());
    },
    started: () => null,
    failed: (error) => {
      if (!getCauseCodes(error).includes(logMissing)) return failedWith(error);
      return { mark: isDuplicate ? "duplicate node rejected" : "wiped node rejected" };
    },
  };
}

/** Whether `one` has durably recorded `other` as a known peer. */
function knowsPeer(one: SimulatedMember, other: SimulatedMember): boolean {
  const file = one.process.disk.readDurable(identityPath);
  if (file === null) return false;
  const { peers } = JSON.parse(new TextDecoder().decode(file)) as {
    peers: [id: number, disk: number][];
  };
  return peers.some(([id]) => id === other.id);
}

/**
 * Starts a member on a stale backup. Nodes cannot detect that, so it is partitioned from all
 * members. It must start, and its responses to clients are checked like any others.
 */
export function createStaleBackupCheck(member: SimulatedMember, backup: DiskImage): BadDiskCheck {
  return {
    member,
    what: "a stale backup",
    peers: () => [],
    prepare: () => member.process.disk.restore(backup),
    started: () => ({ mark: "node ran on stale backup" }),
    failed: failedWith,
  };
}

/**
 * Lets a member run on a corrupt disk for a while, then closes or crashes it and restarts it. It
 * must either fail to start and leave a corrupt log unchanged, or have lost nothing. The latter is
 * required only after a clean close: otherwise a corrupt last write looks like a torn one.
 */
export function restartOnCorruptDisk(
  context: FaultContext,
  { member, random, durationMs }: Injection,
): void {
  const { disk } = member.process;
  const log = (): DiskImage =>
    new Map([...disk.durableImage()].filter(([path]) => path.startsWith(`${logDirectory}/`)));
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
    peers: () => [],
    prepare: () => {
      before = log();
      if (!before.has(`${logDirectory}/closed.mark`)) applied = 0;
    },
    started: (node) => {
      const { lastIndex } = node.status();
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
      if (codes[0] === "OCTOPII_WALRUS_CORRUPT" && !isSameImage(log(), before))
        return { wrong: "rejected its log but modified it" };
      return { mark: "node rejected corrupt disk" };
    },
  };
  context.badDiskChecks.schedule(check, durationMs + closingMs);
}
