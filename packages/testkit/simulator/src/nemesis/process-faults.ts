import type { SimulatedMember } from "../cluster/simulated-member.ts";
import {
  type clockFaults as clockKinds,
  isMembershipChange,
  type processFaults as kinds,
} from "../plan/kinds.ts";
import {
  drawStallMs,
  type FaultAction,
  type FaultContext,
  type Injection,
  type Trigger,
} from "./fault.ts";

/** Mean extra delay before a dead process restarts. */
const restartMs = 20;

/** Crashes, restarts and pauses. */
export const processFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  power: (context, injection) =>
    takeDown(context, injection, [injection.member], (victim) => victim.crash()),
  kill: (context, injection) =>
    takeDown(context, injection, [injection.member], (victim) =>
      victim.kill({ resetConnections: injection.random.chance(2, 3) }),
    ),
  close,
  pause: (context, injection) => stall(context, injection, "pause"),
  slowTurns,
  blackout: (context, injection) =>
    takeDown(context, injection, context.fleet.members, (victim) => victim.crash()),
  // All unsynced data is lost, so everything just acknowledged must already be on disk.
  powerAtCommit: (context, injection) =>
    powerAt("commit", context, injection, () => context.fleet.members),
  powerAtElection: (context, injection) => {
    const isSpared = (victim: SimulatedMember): boolean =>
      injection.random.chance(1, 3) && victim !== injection.member;
    return powerAt("election", context, injection, () =>
      context.fleet.members.filter((member) => !isSpared(member)),
    );
  },
  powerAtRestore: (context, injection) =>
    powerAt("restore", context, injection, (member) => [member]),
  crashLoop,
};

/** The largest wall clock step, in either direction. */
const wallStepMs = 300_000;
const minEntriesForWrongClock = 10;

/** Clock drift, wall clock steps and suspended machines. */
export const clockFaults: Readonly<Record<(typeof clockKinds)[number], FaultAction>> = {
  skew: ({ plan }, { member, random }) => {
    member.skew(random, plan.maxClockSkew);
    return plan.maxClockSkew > 0;
  },
  wallStep: (_context, { member, random }) => {
    member.process.stepWallClock(random.between(-wallStepMs, wallStepMs));
    return true;
  },
  wrongClock,
  // Leases assume that the clock keeps running.
  suspend: (context, injection) =>
    context.plan.tuning.leaseReads !== true && stall(context, injection, "suspend"),
};

/** Sets a wall clock wrong by days. It strikes only the same minority of a fixed set of voters. */
function wrongClock(context: FaultContext, { random, durationMs, onHit }: Injection): boolean {
  const { plan, fleet } = context;
  const minority = fleet.members.slice(0, (plan.nodes - 1) >> 1);
  if (minority.length === 0 || plan.changes.some(isMembershipChange) || plan.repairs) return false;
  // A store that has no time yet takes the earlier of two clocks if the third is down.
  if ((fleet.leader()?.status.appliedIndex ?? 0) < minEntriesForWrongClock) return false;
  const victim = random.pick(minority);
  const stepMs = random.pick([-1, 1]) * random.between(2, 30) * 86_400_000;
  victim.process.stepWallClock(stepMs);
  context.undo(4 * durationMs, () => victim.process.stepWallClock(-stepMs));
  onHit(victim);
  return true;
}

/** @param selectVictims - returns the members to crash, given the one that fired the trigger. */
function powerAt(
  trigger: Trigger,
  context: FaultContext,
  injection: Injection,
  selectVictims: (member: SimulatedMember) => readonly SimulatedMember[],
): "armed" | false {
  const isArmed = context.atNext(trigger, (member) => {
    if (takeDown(context, injection, selectVictims(member), (victim) => victim.crash("lose")))
      injection.onHit(member);
  });
  return isArmed && "armed";
}

function takeDown(
  context: FaultContext,
  injection: Injection,
  members: readonly SimulatedMember[],
  how: (victim: SimulatedMember) => void,
): boolean {
  // A machine whose process is dead can still lose its page cache.
  for (const member of members)
    if (member.process.state === "dead" && member.outOfService === null) how(member);
  const victims = members.filter(
    ({ process, outOfService }) => process.state !== "dead" && outOfService !== "held",
  );
  for (const victim of victims) {
    how(victim);
    context.revive(victim, injection.durationMs + injection.random.exponential(restartMs));
  }
  return victims.length > 0;
}

function close(context: FaultContext, { member, random, durationMs }: Injection): boolean {
  if (member.process.state !== "running" || member.outOfService === "held") return false;
  member.leave();
  context.undo(durationMs + random.exponential(restartMs), () => {
    if (member.outOfService === "held") return;
    // Kills the node even if it is still closing.
    member.kill();
    member.start();
  });
  return true;
}

function stall(context: FaultContext, injection: Injection, how: "pause" | "suspend"): boolean {
  const { member } = injection;
  const { process } = member;
  if (process.state !== "running") return false;
  process[how]();
  context.undo(drawStallMs(injection), () => {
    process.resume();
    member.disturb();
  });
  return true;
}

/** Gives one node or all of them long turns of the event loop, as a busy application does. */
function slowTurns(context: FaultContext, { member, random, durationMs }: Injection): boolean {
  const chosen = random.chance(1, 2) ? [member] : context.fleet.members;
  const victims = chosen.filter(({ process }) => process.state === "running");
  const turnMs = random.pick([5, 20, 120, 500]);
  for (const victim of victims) {
    const stop = victim.process.slowDown(turnMs);
    context.undo(durationMs + 4 * turnMs, () => {
      stop();
      victim.disturb();
    });
  }
  return victims.length > 0;
}

/** Cuts the power, then cuts it again several times while the node recovers. */
function crashLoop(context: FaultContext, { member, random }: Injection): boolean {
  if (member.process.state === "dead" || member.outOfService !== null) return false;
  const again = (left: number): void => {
    if (member.outOfService === "held") return;
    member.crash();
    member.start();
    // Startup takes a few disk operations, each a fraction of a millisecond.
    if (left > 0) context.undo(random.exponential(random.pick([0.2, 1, 5])), () => again(left - 1));
  };
  again(random.between(1, 4));
  return true;
}
