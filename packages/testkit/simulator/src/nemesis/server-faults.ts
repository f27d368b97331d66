import type { SimulatedMember } from "../cluster/simulated-member.ts";
import type { serverFaults as kinds } from "../plan/kinds.ts";
import type { FaultAction, FaultContext, Injection } from "./fault.ts";

/** Faults that call the `RaftNode` of a standalone server. */
export const serverFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  announcedPause,
};

/** What happens to the leader after its announcement. */
const outcomes = ["runs", "blocks", "overruns", "loses power", "is killed", "is isolated"] as const;

/** Longer than most election timeouts of a plan. */
const minPauseMs = 600;

/**
 * The leader announces a pause. In half of the injections, each other member may receive the
 * announcement late or never. The end of the fault phase cancels no pause, so one that fails to
 * expire fails the liveness check.
 */
function announcedPause(context: FaultContext, injection: Injection): boolean {
  const { random, onHit } = injection;
  const found = context.fleet.leader();
  if (found === null || found.member.outOfService === "held") return false;
  const { member: leader, status } = found;
  const announce = ({ node, process }: SimulatedMember, durationMs: number): boolean =>
    process.state === "running" &&
    node?.expectLeaderPause?.({ leaderId: leader.id, term: status.term, durationMs }) === true;
  const pauseMs = minPauseMs + injection.durationMs;
  if (!announce(leader, pauseMs)) return false;

  const reachesAll = random.chance(1, 2);
  for (const member of context.fleet.members) {
    if (random.chance(1, 4)) context.later(random.exponential(pauseMs), () => announce(member, 0));
    if (member === leader) continue;
    const delivery = reachesAll ? "now" : random.pick(["now", "late", "never", "never"]);
    if (delivery === "now") announce(member, pauseMs);
    if (delivery === "late")
      context.later(random.exponential(minPauseMs), () => announce(member, pauseMs));
  }

  const outcome = random.pick(outcomes);
  disruptLeader(context, leader, outcome, pauseMs);
  context.mark(`announced pause: leader ${outcome}`);
  context.mark(`announced pause ${context.plan.tuning.leaseReads ? "with" : "without"} leases`);
  onHit(leader);
  return true;
}

function disruptLeader(
  context: FaultContext,
  leader: SimulatedMember,
  outcome: (typeof outcomes)[number],
  pauseMs: number,
): void {
  const { process } = leader;
  switch (outcome) {
    case "runs":
      return;
    case "blocks":
    case "overruns":
      process.pause();
      return context.undo(outcome === "blocks" ? 0.9 * pauseMs : pauseMs + minPauseMs, () => {
        process.resume();
        leader.disturb();
      });
    case "loses power":
      leader.crash();
      return context.revive(leader, pauseMs + minPauseMs);
    case "is killed":
      leader.kill({ resetConnections: true });
      return context.revive(leader, pauseMs / 2);
    case "is isolated":
      return context.impose(context.world.network.isolate(leader.host), pauseMs + minPauseMs);
  }
}
