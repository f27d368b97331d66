import type { SimulatedMember } from "../cluster/simulated-member.js";
import type { processFaults as kinds } from "../plan/kinds.js";
import {
  type FaultAction,
  type FaultContext,
  type Moment,
  type Strike,
  standstillMs,
} from "./fault.js";

/** After a process died, its next life begins so much later at least, on average, in milliseconds. */
const restartMs = 20;

/** Crashes, restarts and pauses. */
export const processFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  power: (context, strike) =>
    takeDown(context, strike, [strike.member], (victim) => victim.crash()),
  kill: (context, strike) => takeDown(context, strike, [strike.member], (victim) => victim.kill()),
  close,
  pause,
  blackout: (context, strike) =>
    takeDown(context, strike, context.fleet.members, (victim) => victim.crash()),
  // What was promised a moment ago must be on the disks already: nothing that was not synced survives.
  powerAtCommit: (context, strike) =>
    powerAt("commit", context, strike, () => context.fleet.members),
  powerAtElection: (context, strike) => {
    const isSpared = (victim: SimulatedMember): boolean =>
      strike.random.chance(1, 3) && victim !== strike.member;
    return powerAt("election", context, strike, () =>
      context.fleet.members.filter((member) => !isSpared(member)),
    );
  },
  powerAtRestore: (context, strike) => powerAt("restore", context, strike, (member) => [member]),
  crashLoop,
};

/** @param victimsOf - who is hit, given the member that the moment is about. */
function powerAt(
  moment: Moment,
  context: FaultContext,
  strike: Strike,
  victimsOf: (member: SimulatedMember) => readonly SimulatedMember[],
): "armed" | false {
  const isArmed = context.atNext(moment, (member) => {
    if (takeDown(context, strike, victimsOf(member), (victim) => victim.crash("lose")))
      strike.hits(member);
  });
  return isArmed && "armed";
}

function takeDown(
  context: FaultContext,
  strike: Strike,
  members: readonly SimulatedMember[],
  how: (victim: SimulatedMember) => void,
): boolean {
  // A machine whose process is dead has a page cache to lose all the same.
  for (const member of members)
    if (member.process.state === "dead" && member.outOfService === null) how(member);
  const victims = members.filter(
    ({ process, outOfService }) => process.state !== "dead" && outOfService !== "held",
  );
  for (const victim of victims) {
    how(victim);
    context.revive(victim, strike.durationMs + strike.random.exponential(restartMs));
  }
  return victims.length > 0;
}

function close(context: FaultContext, { member, random, durationMs }: Strike): boolean {
  if (member.process.state !== "running" || member.outOfService === "held") return false;
  member.leave();
  context.undo(durationMs + random.exponential(restartMs), () => {
    if (member.outOfService === "held") return;
    // One that is still closing is cut short.
    member.kill();
    member.start();
  });
  return true;
}

function pause(context: FaultContext, strike: Strike): boolean {
  const { member } = strike;
  const { process } = member;
  if (process.state !== "running") return false;
  process.pause();
  context.undo(standstillMs(strike), () => {
    process.resume();
    member.disturb();
  });
  return true;
}

/** The power fails, and fails again while the node reads what is left, a few times over. */
function crashLoop(context: FaultContext, { member, random }: Strike): boolean {
  if (member.process.state === "dead" || member.outOfService !== null) return false;
  const again = (left: number): void => {
    if (member.outOfService === "held") return;
    member.crash();
    member.start();
    // A start takes a few operations of the disk, each a fraction of a millisecond.
    if (left > 0) context.undo(random.exponential(random.pick([0.2, 1, 5])), () => again(left - 1));
  };
  again(random.between(1, 4));
  return true;
}
