import { isCoreError, type NodeEvent } from "@octopii/core";
import type { Message } from "@octopii/raft";
import type { DiskImage, SeededRandom } from "@octopii/testing";
import type { SimulatedMember } from "../cluster/simulated-member.ts";
import type { repairableFaults as kinds } from "../plan/kinds.ts";
import { fenceOff } from "./bad-disk-checks.ts";
import type { FaultAction, FaultContext, Injection } from "./fault.ts";
import { countUsedBytes, isInLog } from "./lost-disks.ts";

/** How long a member may take to report its loss before it is taken out of the cluster. */
const detectionLimitMs = 3_000;
/** The interval at which a fault checks whether its member is a follower that can lose data. */
const retryMs = 20;
/** Enough time to elect a new leader, if that is possible. */
const electionWindowMs = 1_000;
/** How many commits a fault waits for its member to acknowledge a new entry. */
const maxCommitsToWait = 20;
/** Source: packages/walrus/FORMAT.md. */
const segmentHeaderBytes = 64;
const frameHeaderBytes = 48;

/** Returns the damaged contents of a disk. `backup` is an older copy of it. */
type Damage = (image: DiskImage, backup: DiskImage, random: SeededRandom) => DiskImage;

/** Faults that damage a member's disk and restart it. It must repair itself and rejoin. */
export const repairableFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  rollback: createFault((_image, backup) => backup, "leader"),
  lostTail: createFault(truncateLog, "leader"),
  corruptFile: createFault(flipBit, "leader"),
  corruptTail,
  lostSegment: createFault(removeSegment, "leader"),
  lostLog: createFault((image) => new Map([...image].filter(([path]) => !isInLog(path))), "itself"),
  wipedDisk: createFault(() => new Map(), "itself"),
};

const listSegments = (image: DiskImage): string[] =>
  [...image.keys()].filter((path) => isInLog(path) && path.endsWith(".wal")).sort();

function removeSegment(image: DiskImage, _backup: DiskImage, random: SeededRandom): DiskImage {
  const lost = random.pick(listSegments(image));
  return new Map([...image].filter(([path]) => path !== lost));
}

/** Cuts off part of the last segment, as a disk does that ignores fsync. */
function truncateLog(image: DiskImage, _backup: DiskImage, random: SeededRandom): DiskImage {
  const path = listSegments(image).at(-1) as string;
  const bytes = image.get(path) as Uint8Array;
  const used = countUsedBytes(bytes);
  return new Map(image).set(path, bytes.slice(0, random.between(used >> 1, used)));
}

/** Flips a bit in a segment, which also holds the hard state, or in a snapshot. */
function flipBit(image: DiskImage, _backup: DiskImage, random: SeededRandom): DiskImage {
  const files = [...image].filter(
    ([path, bytes]) =>
      /\.(wal|snapshot)$/.test(path) && !path.includes("/quarantine/") && countUsedBytes(bytes) > 0,
  );
  if (files.length === 0) return image;
  const [path, original] = random.pick(files);
  const bytes = Uint8Array.from(original);
  const at = random.below(countUsedBytes(bytes));
  bytes[at] = (bytes[at] as number) ^ (1 << random.below(8));
  return new Map(image).set(path, bytes);
}

/** Flips a bit in the records of the last frame. Returns null if that frame has none. */
function flipLastRecord(image: DiskImage, random: SeededRandom): DiskImage | null {
  const path = listSegments(image).at(-1) as string;
  const bytes = Buffer.from(image.get(path) as Uint8Array);
  let start = 0;
  let end = segmentHeaderBytes;
  while (bytes.toString("latin1", end, end + 4) === "WLFR") {
    start = end + frameHeaderBytes;
    end = start + bytes.readUInt32LE(end + 12);
  }
  if (start === end) return null;
  const at = start + random.below(end - start);
  const byte = bytes[at] as number;
  const mask = 1 << random.below(8);
  // The log may restore the only set bit of a byte, and the member would then have lost nothing.
  bytes[at] = byte === mask ? byte ^ (mask === 1 ? 2 : 1) : byte ^ mask;
  return new Map(image).set(path, Uint8Array.from(bytes));
}

/**
 * Cuts off all members but a bare quorum. At the next commit, the leader and a follower stop, and a
 * bit flips in the follower's last record. The follower restarts first, and must not help the
 * others to elect a leader.
 */
function corruptTail(context: FaultContext, { random, onHit }: Injection): "armed" | false {
  const { atlas, fleet, world, plan } = context;
  const leader = fleet.leader();
  const isEligible = (one: SimulatedMember): boolean =>
    one !== leader?.member && atlas.mayLoseData(one) && isHealthy(one);
  const member = random.shuffle([...fleet.members]).find(isEligible);
  if (leader === null || member === undefined) return false;
  const { disk } = member.process;
  const countErrors = (): number => {
    const { write = 0, sync = 0 } = disk.faults.triggerCounts;
    return write + sync + disk.resourceErrorCount;
  };
  const { node } = member;
  const errors = countErrors();
  const lastIndex = node?.status().lastIndex ?? 0;
  // After a failed write or fsync, the last frame may really be torn. A newly acknowledged entry
  // rules out an earlier failure.
  const isLogSound = (): boolean => {
    const progress = fleet.leader()?.status.members.find(({ id }) => id === member.id);
    return (
      member.node === node && countErrors() === errors && (progress?.matchIndex ?? 0) > lastIndex
    );
  };
  const cutOff = fleet.members
    .filter((other) => other !== member && other !== leader.member && other.id <= plan.nodes)
    .slice(0, (plan.nodes - 1) >> 1)
    .map(({ host }) => world.network.isolate(host));
  for (const fault of cutOff) context.impose(fault, electionWindowMs);
  let commitsLeft = maxCommitsToWait;
  const arm = (): boolean => context.atNext("commit", () => context.later(0, strike));
  const strike = (): void => {
    if (!isEligible(member) || --commitsLeft < 0) return;
    if (!isLogSound()) return void arm();
    const image = flipLastRecord(disk.durableImage(), random);
    if (image === null) return;
    member.crash();
    disk.restore(image);
    atlas.markDamaged(member);
    context.oracle.loseData(member.id, leader.status.term, 0, true);
    if (leader.member.process.state !== "dead" && leader.member.outOfService === null) {
      leader.member.kill();
      context.revive(leader.member, electionWindowMs);
    }
    for (const fault of cutOff) fault.heal();
    onHit(member);
    member.start();
  };
  return arm() && "armed";
}

/**
 * Takes a backup now, and damages the disk once the member is healthy and a leader relies on it.
 * @param detector - which node is certain to detect the damage. A leader cannot detect its own.
 */
function createFault(damage: Damage, detector: "leader" | "itself"): FaultAction {
  return (context, injection) => {
    const { member, durationMs, random } = injection;
    const { atlas, fleet } = context;
    if (!atlas.mayLoseData(member) || !isHealthy(member)) return false;
    const backup = member.process.disk.durableImage();
    const strike = (): void => {
      if (!atlas.mayLoseData(member)) return;
      const leader = fleet.leader();
      const acknowledged = leader?.status.members.find(({ id }) => id === member.id)?.matchIndex;
      const isDetectable = detector === "itself" || leader?.member !== member;
      if (leader === null || !acknowledged || !isDetectable || !isHealthy(member))
        return context.later(retryMs, strike);
      member.crash();
      const { disk } = member.process;
      disk.restore(damage(disk.durableImage(), backup, random));
      atlas.markDamaged(member);
      context.oracle.loseData(member.id, leader.status.term, acknowledged, detector === "itself");
      injection.onHit();
      if (detector === "itself") member.start();
      else restartBehindFence(context, member, leader.member);
    };
    context.later(durationMs, strike);
    return "armed";
  };
}

function isHealthy({ isStarted, hasHistory, node }: SimulatedMember): boolean {
  const status = isStarted && hasHistory ? node?.status() : undefined;
  return status?.isRecovering === false;
}

/**
 * Restarts a damaged member. A loss is certain to be detected only by the leader that received the
 * acknowledgements, so the member reaches no other until it reports the loss. If that leader's term
 * ends first, the member is permanently lost.
 */
function restartBehindFence(
  context: FaultContext,
  member: SimulatedMember,
  leader: SimulatedMember,
): void {
  const { atlas } = context;
  const fence = fenceOff(context, member, leader);
  const finish = (isDetected: boolean): void => {
    if (!member.listeners.delete(watchMember)) return;
    leader.listeners.delete(watchLeader);
    atlas.reserved.delete(member);
    fence.heal();
    if (isDetected) return context.later(0, () => expectNoReads(context, member));
    member.crash();
    atlas.markLost(member);
  };
  const watchMember = ({ type }: NodeEvent | Message): void => {
    if (type === "Recover") finish(true);
  };
  const watchLeader = ({ type }: NodeEvent | Message): void => {
    if (type === "role" || type === "restore") finish(false);
  };
  atlas.reserved.add(member);
  member.listeners.add(watchMember);
  leader.listeners.add(watchLeader);
  context.undo(detectionLimitMs, () => finish(false));
  member.start();
}

/** Checks that a recovering node does not pass even a stale read to its state machine. */
function expectNoReads(context: FaultContext, { id, node }: SimulatedMember): void {
  const onServed = (): void => {
    if (node?.status().isRecovering === true)
      context.violate("recovery", `node ${id} served a read while it was recovering`);
  };
  node?.query(new Uint8Array(), { consistency: "stale", timeoutMs: 1 }).then(onServed, (error) => {
    if (!isCoreError(error)) onServed();
  });
}
