import { isCoreError, type NodeEvent } from "@octopii/core";
import type { Message } from "@octopii/raft";
import type { DiskImage, SeededRandom } from "@octopii/testing";
import { getHost, type SimulatedMember } from "../cluster/simulated-member.js";
import type { repairableFaults as kinds } from "../plan/kinds.js";
import type { FaultAction, FaultContext, Injection } from "./fault.js";

/** How long a member may take to report its loss before it is taken out of the cluster. */
const detectionLimitMs = 3_000;
/** The interval at which a fault checks whether its member is a follower that can lose data. */
const retryMs = 20;

/** Returns the damaged contents of a disk. `backup` is an older copy of it. */
type Damage = (image: DiskImage, backup: DiskImage, random: SeededRandom) => DiskImage;

/** Faults that damage a follower's disk and restart it. It must repair itself and rejoin. */
export const repairableFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  rollback: createFault((_image, backup) => backup),
};

/** Takes a backup now, and damages the disk once the member follows a leader that relies on it. */
function createFault(damage: Damage): FaultAction {
  return (context, injection) => {
    const { member, durationMs, random } = injection;
    const { atlas, fleet } = context;
    if (!atlas.mayLoseData(member) || !member.isStarted) return false;
    const backup = member.process.disk.durableImage();
    const strike = (): void => {
      if (!atlas.mayLoseData(member)) return;
      const leader = fleet.leader();
      const acknowledged = leader?.status.members.find(({ id }) => id === member.id)?.matchIndex;
      const isHealthy = member.isStarted && member.node?.status().isRecovering === false;
      if (leader === null || leader.member === member || !acknowledged || !isHealthy)
        return context.later(retryMs, strike);
      member.crash();
      const { disk } = member.process;
      disk.restore(damage(disk.durableImage(), backup, random));
      atlas.markDamaged(member);
      context.oracle.loseData(member.id, leader.status.term, acknowledged);
      injection.onHit();
      restartBehindFence(context, injection, leader.member);
    };
    context.later(durationMs, strike);
    return "armed";
  };
}

/**
 * Restarts a damaged member. A loss is certain to be detected only by the leader that received the
 * acknowledgements, so the member reaches no other until it reports the loss. If that leader's term
 * ends first, the member is permanently lost.
 */
function restartBehindFence(
  context: FaultContext,
  { member }: Injection,
  leader: SimulatedMember,
): void {
  const { atlas, plan, world } = context;
  // Includes the machines that do not exist yet: the spares, and a replacement for each member.
  const others = Array.from({ length: 2 * plan.nodes + plan.spares }, (_, at) => getHost(at + 1));
  const fence = world.network.partition(
    [member.host],
    others.filter((host) => host !== member.host && host !== leader.host),
  );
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
