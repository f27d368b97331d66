import type { DiskImage } from "@octopii/testing";
import { dataDirectory, logDirectory, type SimulatedMember } from "../cluster/simulated-member.js";
import type { FaultContext, Strike } from "./fault.js";
import type { Trial, Verdict } from "./trials.js";
import { causeCodes, isExcused, isSameImage } from "./trouble.js";

/** Says whose directory it is, and whom its node has met. */
export const identityPath: string = `${dataDirectory}/node.json`;
const logMissing = "OCTOPII_CORE_LOG_MISSING";
/** Damage that shows as parts that do not fit: the directory names another log, or a snapshot is ahead of a log that has lost its last flush. */
const misfits: readonly string[] = [logMissing, "OCTOPII_RAFT_STORAGE_INCONSISTENT"];
/** An operator waits so long for a node to close. */
const closingMs = 200;

const failedWith = (error: unknown): Verdict => ({
  wrong: `failed with ${String(error)} (${causeCodes(error).join(", ")})`,
});

/** A founder begins anew under its old id: nobody who has met it lets it take part, and a leader among them makes it stop. */
export function onEmptyDisk(
  { fleet, atlas }: FaultContext,
  member: SimulatedMember,
  isDouble: boolean,
): Trial {
  return {
    member,
    isDouble,
    what: "an empty disk",
    peers: () =>
      fleet.members.filter(
        (other) => !atlas.has(other) && other.outOfService === null && hasMet(other, member),
      ),
    isOwed: (peers) => {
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
      if (!isDouble) member.process.disk.restore(new Map());
    },
    started: () => null,
    failed: (error) => {
      if (!causeCodes(error).includes(logMissing)) return failedWith(error);
      return { mark: isDouble ? "a double was disowned" : "a wiped node was disowned" };
    },
  };
}

/** Whether `one` would know `other` again, even after a power failure. */
function hasMet(one: SimulatedMember, other: SimulatedMember): boolean {
  const file = one.process.disk.readDurable(identityPath);
  if (file === null) return false;
  const { peers } = JSON.parse(new TextDecoder().decode(file)) as {
    peers: [id: number, disk: number][];
  };
  return peers.some(([id]) => id === other.id);
}

/** Nothing shows the age of a backup, so members must be kept from it. It starts, and what it tells clients is judged as all answers are. */
export function onBackup(member: SimulatedMember, backup: DiskImage): Trial {
  return {
    member,
    what: "an old copy of its disk",
    peers: () => [],
    prepare: () => member.process.disk.restore(backup),
    started: () => ({ mark: "a node ran on a stale backup" }),
    failed: failedWith,
  };
}

/**
 * A member runs on for a while on a disk that is damaged, and is closed or loses its power. Then it must refuse to start, and leave a corrupt log
 * as it is; or have lost nothing. That holds of a log that was closed: in another, a bad last flush passes for a torn one.
 */
export function restartOnDamage(
  context: FaultContext,
  { member, random, durationMs }: Strike,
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
  const trial: Trial = {
    member,
    what: "a damaged disk",
    peers: () => [],
    prepare: () => {
      before = log();
      if (!before.has(`${logDirectory}/closed.mark`)) applied = 0;
    },
    started: (node) => {
      const { lastIndex } = node.status();
      if (lastIndex < applied)
        return {
          wrong: `started with a log that ends at ${lastIndex}, and had applied ${applied}`,
        };
      return { mark: "a node started in spite of damage" };
    },
    failed: (error) => {
      const codes = causeCodes(error);
      if (!isExcused(member, error) && !codes.some((code) => misfits.includes(code)))
        return failedWith(error);
      if (codes[0] === "OCTOPII_WALRUS_CORRUPT" && !isSameImage(log(), before))
        return { wrong: "refused its log and changed it" };
      return { mark: "a node refused a damaged disk" };
    },
  };
  context.trials.schedule(trial, durationMs + closingMs);
}
