import { isDeepStrictEqual } from "node:util";
import type { DiskImage } from "@octopii/testing";
import { identityPath, type SimulatedMember } from "../cluster/simulated-member.ts";
import type { operatorFaults as kinds } from "../plan/kinds.ts";
import { getCauseCodes, isExpectedError, isInjectedDiskError } from "./expected-errors.ts";
import type { FaultAction, FaultContext, Injection } from "./fault.ts";
import { createStaleBackupCheck } from "./lost-disks.ts";

/** How long a node may take to reject a disk. Generous, because disks may be slow. */
const rejectionTimeoutMs = 2_000;

/**
 * Operator mistakes. A node that can detect one must fail to start and leave its disk unchanged.
 */
export const operatorFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  staleBackup,
  swappedDisks,
  duplicateNode: (context, { member }) => {
    if (member.process.state !== "running" || member.outOfService !== null || !member.isStarted)
      return false;
    member.duplicate((error) => {
      // After a corrupt read, the lock instead prevents the quarantine, with the system's code.
      const isLocked = getCauseCodes(error).some(
        (code) => code === "OCTOPII_WALRUS_LOCKED" || code === "ELOCKED",
      );
      if (isLocked || isExpectedError(member, error)) return;
      // The first node may have stopped and released the directory meanwhile.
      if (member.hasFailed || !member.isStarted) return;
      context.violate(
        "operator",
        `a second node ${member.id} on the same disk ${error === null ? "started" : `failed with ${String(error)}`}`,
      );
    });
    return true;
  },
};

/** Takes a backup of a member's disk and restores it later. */
function staleBackup(
  context: FaultContext,
  { member, durationMs, onHit }: Injection,
): "armed" | false {
  const backup = member.process.disk.durableImage();
  if (!backup.has(identityPath) || !context.atlas.mayLoseData(member)) return false;
  context.later(durationMs, () => {
    if (!context.atlas.mayLoseData(member)) return;
    context.atlas.markLost(member);
    onHit();
    context.badDiskChecks.schedule(createStaleBackupCheck(member, backup), 0);
  });
  return "armed";
}

/** Shuts down two machines and swaps their disks. */
function swappedDisks(context: FaultContext, { member, random }: Injection): boolean {
  const others = context.fleet.members.filter(
    (other) => other !== member && other.outOfService === null,
  );
  if (others.length === 0 || member.outOfService !== null) return false;
  const pair = [member, random.pick(others)] as const;
  const images = pair.map((one) => removeDisk(context, one));
  const [first, second] = images;
  if (!first?.has(identityPath) || !second?.has(identityPath))
    return pair.map((one, at) => restoreDisk(one, images[at] ?? null)).includes(true);
  expectStartFailure(context, pair[0], second, first);
  expectStartFailure(context, pair[1], first, second);
  return true;
}

/** Starts a node on a wrong disk, expects it to fail without a write, and restores `original`. */
function expectStartFailure(
  context: FaultContext,
  member: SimulatedMember,
  disk: DiskImage,
  original: DiskImage,
): void {
  const { id } = member;
  const code = "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH";
  member.process.disk.restore(disk);
  let isOver = false;
  const finish = (): void => {
    if (isOver) return;
    isOver = true;
    member.kill();
    restoreDisk(member, original);
  };
  context.undo(rejectionTimeoutMs, finish);
  member.tryStart((error) => {
    if (isOver) return;
    const found = getCauseCodes(error);
    if (error === null) context.violate("operator", `node ${id} started on another node's disk`);
    else if (!isInjectedDiskError(member, found) && !found.includes(code))
      context.violate(
        "operator",
        `node ${id} rejected another node's disk with ${String(error)}, expected ${code}`,
      );
    else if (!isDeepStrictEqual(member.process.disk.durableImage(), disk))
      context.violate("operator", `node ${id} rejected another node's disk but modified it`);
    // Let the node finish its current callbacks before its process is killed.
    context.undo(0, finish);
  });
}

/** Powers off a member and returns its disk image. Returns null if it is out of service. */
function removeDisk({ atlas }: FaultContext, member: SimulatedMember): DiskImage | null {
  if (member.outOfService !== null || atlas.reserved.has(member)) return null;
  member.crash();
  member.outOfService = "held";
  return member.process.disk.durableImage();
}

/**
 * Restores a member's own disk and starts it.
 * @returns false, meaning "no fault injected".
 */
function restoreDisk(member: SimulatedMember, image: DiskImage | null): boolean {
  if (image === null || member.outOfService !== "held") return false;
  member.process.disk.restore(image);
  member.outOfService = null;
  member.start();
  return false;
}
