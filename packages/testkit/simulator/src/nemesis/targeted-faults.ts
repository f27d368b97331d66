import { isCoreError } from "@octopii/core";
import { getClientHost } from "../cluster/clients.ts";
import type { SimulatedMember } from "../cluster/simulated-member.ts";
import type { SimulatedNode } from "../cluster/simulated-node.ts";
import { getStack } from "../oracles/violation.ts";
import type { targetedFaults as kinds } from "../plan/kinds.ts";
import type { FaultAction, FaultContext, Injection } from "./fault.ts";

/** Enough time to elect a new leader, if that is possible. */
const electionWindowMs = 1_000;
/** How long followers and clients keep using a leader whose outbound messages are dropped. */
const outboundDropMs = 150;
/** Followers are made to campaign at this interval, until the leader's lease must have expired. */
const campaignIntervalMs = 5;
const maxCampaigns = 60;

/** Sequences of precisely timed faults that would almost never occur by chance. */
export const targetedFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  lostResponse,
  splitAtJoint,
  leaseRace,
  staleTail,
};

/**
 * Repeatedly breaks the remote clients' connections at a commit, so that they miss the response.
 */
function lostResponse(context: FaultContext, { random, onHit }: Injection): "armed" | false {
  const { world, plan } = context;
  const hosts = Array.from({ length: Math.min(plan.clients, plan.remoteClients) }, (_, i) =>
    getClientHost(i + 1),
  );
  const lose = (): void => {
    for (const host of hosts) {
      const process = world.process(host);
      if (random.chance(1, 2) ? process.loseConnection(random) : process.resetStream(random))
        onHit();
    }
  };
  for (let time = 0; time < 8 && hosts.length > 0; time++)
    context.later(random.exponential(200), () =>
      context.atNext("commit", () => context.later(0, lose)),
    );
  return hosts.length > 0 && "armed";
}

/**
 * Drops all inbound traffic of the first node that enters a joint configuration, so that it cannot
 * leave it, and isolates the nodes that vote in only one chosen half. The remaining nodes hold an
 * election that may be won in the other half only.
 */
function splitAtJoint(context: FaultContext, { random, onHit }: Injection): "armed" | false {
  const { network } = context.world;
  const isArmed = context.atNext("joint", (first, event) => {
    if (event.type !== "configuration") return;
    const { voters, votersOutgoing } = event.configuration;
    const [weakened, spared] = random.chance(1, 2)
      ? [voters, votersOutgoing]
      : [votersOutgoing, voters];
    context.impose(network.isolate(first.host, "in"), electionWindowMs);
    for (const { id, host } of context.fleet.members)
      if (id !== first.id && weakened.includes(id) && !spared.includes(id))
        context.impose(network.isolate(host), electionWindowMs);
    onHit(first);
  });
  return isArmed && "armed";
}

/**
 * The worst case for a lease. The leader is isolated and gets the slowest allowed clock. The other
 * nodes get the fastest one and campaign as early as possible.
 */
function leaseRace(context: FaultContext, { onHit }: Injection): boolean {
  const { world, fleet, plan } = context;
  const leader = fleet.leader()?.member;
  const followers = fleet.members.filter((member) => member !== leader);
  if (leader === undefined || followers.length < 2) return false;
  leader.process.setClockRate(-plan.maxClockSkew);
  for (const { process } of followers) process.setClockRate(plan.maxClockSkew);
  context.impose(world.network.isolate(leader.host), maxCampaigns * campaignIntervalMs);
  const campaign = (left: number): void => {
    if (left === 0 || followers.some(({ node }) => node?.isLeader === true)) return;
    for (const follower of followers) void callNode(context, follower, (node) => node.campaign());
    context.later(campaignIntervalMs, () => campaign(left - 1));
  };
  campaign(maxCampaigns);
  onHit(leader);
  return true;
}

/**
 * The leader appends entries that no follower receives, then crashes. The next leader takes a
 * snapshot immediately, so the old one may receive a snapshot that ends before its own log does. It
 * loses power as soon as that snapshot is on its disk.
 *
 * One time in three, the next leader crashes at its first commit instead. The old one then runs for
 * election with the longest log, which lacks a committed entry. Source: Raft §5.4.1.
 */
function staleTail(context: FaultContext, { random, onHit }: Injection): boolean {
  const leader = context.fleet.leader()?.member;
  if (leader === undefined || context.fleet.members.length < 3) return false;
  const crash = (member: SimulatedMember, forMs: number): void => {
    if (member.process.state === "dead" || member.outOfService === "held") return;
    member.crash();
    context.revive(member, forMs);
  };
  const restartLeader = (): void => {
    leader.start();
    context.atNext("installed", (member) => crash(member, 1));
  };
  const compact = (next: SimulatedMember): void =>
    context.later(
      0,
      () =>
        void callNode(context, next, (node) => node.snapshot()).then(() =>
          context.later(0, restartLeader),
        ),
    );
  const depose = (next: SimulatedMember): void => {
    crash(next, electionWindowMs);
    context.later(0, () => leader.start());
  };
  const atFirstCommit = random.chance(1, 3) ? depose : compact;
  context.impose(context.world.network.isolate(leader.host, "out"), outboundDropMs);
  context.later(outboundDropMs, () => {
    crash(leader, electionWindowMs);
    context.atNext("election", () => context.atNext("commit", atFirstCommit));
  });
  onHit(leader);
  return true;
}

/** Calls a node if it is running. A `CoreError` is an acceptable outcome. */
async function callNode(
  context: FaultContext,
  { node, process, host }: SimulatedMember,
  call: (node: SimulatedNode) => unknown,
): Promise<void> {
  try {
    if (node !== null && process.state === "running") await call(node);
  } catch (error) {
    if (!isCoreError(error))
      context.violate(
        "operator",
        `${host} failed with an error that is not a CoreError: ${getStack(error)}`,
      );
  }
}
