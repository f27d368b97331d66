import { isCoreError, type Node } from "@octopii/core";
import { clientHostOf } from "../cluster/clients.js";
import type { SimulatedMember } from "../cluster/simulated-member.js";
import { stackOf } from "../oracles/violation.js";
import type { aimedFaults as kinds } from "../plan/kinds.js";
import type { FaultAction, FaultContext, Strike } from "./fault.js";

/** By then somebody else has been elected, or nobody is. */
const maxSuccessionMs = 1_000;
/** So long a leader that nobody hears is still followed, and given commands. */
const unheardMs = 150;
/** So often rivals are told to campaign, and so many times: until no leader is shielded any more. */
const urgingMs = 5;
const urgings = 60;

/** Several mishaps, each at the worst moment after the one before: by chance they would hardly ever meet. */
export const aimedFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  lostAnswer,
  splitAtJoint,
  hastyRivals,
  staleTail,
};

/** Clients on machines of their own lose a connection when something is committed, a few times over: it has happened, and they cannot know. */
function lostAnswer(context: FaultContext, { random, hits }: Strike): "armed" | false {
  const { world, plan } = context;
  const hosts = Array.from({ length: Math.min(plan.clients, plan.remoteClients) }, (_, i) =>
    clientHostOf(i + 1),
  );
  const lose = (): void => {
    for (const host of hosts) {
      const process = world.process(host);
      if (random.chance(1, 2) ? process.loseConnection(random) : process.resetStream(random))
        hits();
    }
  };
  for (let time = 0; time < 8 && hosts.length > 0; time++)
    context.later(random.exponential(200), () =>
      context.atNext("commit", () => context.later(0, lose)),
    );
  return hosts.length > 0 && "armed";
}

/**
 * Whoever enters a joint configuration first hears nothing more, and so cannot leave it; and those who vote in one of its halves alone are cut off.
 * The rest holds an election that may be won in the other half only.
 */
function splitAtJoint(context: FaultContext, { random, hits }: Strike): "armed" | false {
  const { network } = context.world;
  const isArmed = context.atNext("joint", (first, event) => {
    if (event.type !== "configuration") return;
    const { voters, votersOutgoing } = event.configuration;
    const [weakened, spared] = random.chance(1, 2)
      ? [voters, votersOutgoing]
      : [votersOutgoing, voters];
    context.impose(network.isolate(first.host, "in"), maxSuccessionMs);
    for (const { id, host } of context.fleet.members)
      if (id !== first.id && weakened.includes(id) && !spared.includes(id))
        context.impose(network.isolate(host), maxSuccessionMs);
    hits(first);
  });
  return isArmed && "armed";
}

/** The worst for a lease: the leader is cut off with the slowest clock allowed; the others have the fastest, and campaign as soon as they may. */
function hastyRivals(context: FaultContext, { hits }: Strike): boolean {
  const { world, fleet, plan } = context;
  const leader = fleet.leader()?.member;
  const rivals = fleet.members.filter((member) => member !== leader);
  if (leader === undefined || rivals.length < 2) return false;
  leader.process.setClockRate(-plan.maxClockSkew);
  for (const { process } of rivals) process.setClockRate(plan.maxClockSkew);
  context.impose(world.network.isolate(leader.host), urgings * urgingMs);
  const urge = (left: number): void => {
    if (left === 0 || rivals.some(({ node }) => node?.isLeader === true)) return;
    for (const rival of rivals) void tell(context, rival, (node) => node.campaign());
    context.later(urgingMs, () => urge(left - 1));
  };
  urge(urgings);
  hits(leader);
  return true;
}

/**
 * The leader appends what nobody hears of, and dies. The next one takes a snapshot at once, so the old one may be sent a snapshot that ends before
 * its own log does; its power fails as soon as that is on its disk.
 */
function staleTail(context: FaultContext, { hits }: Strike): boolean {
  const leader = context.fleet.leader()?.member;
  if (leader === undefined || context.fleet.members.length < 3) return false;
  const crash = (member: SimulatedMember, forMs: number): void => {
    if (member.process.state === "dead" || member.outOfService === "held") return;
    member.crash();
    context.revive(member, forMs);
  };
  const comeBack = (): void => {
    leader.start();
    context.atNext("installed", (member) => crash(member, 1));
  };
  const compact = (next: SimulatedMember): void =>
    context.later(
      0,
      () =>
        void tell(context, next, (node) => node.snapshot()).then(() => context.later(0, comeBack)),
    );
  context.impose(context.world.network.isolate(leader.host, "out"), unheardMs);
  context.later(unheardMs, () => {
    crash(leader, maxSuccessionMs);
    context.atNext("election", () => context.atNext("commit", compact));
  });
  hits(leader);
  return true;
}

/** Asks something of a node, if it runs. It may refuse. */
async function tell(
  context: FaultContext,
  { node, process, host }: SimulatedMember,
  ask: (node: Node) => unknown,
): Promise<void> {
  try {
    if (node !== null && process.state === "running") await ask(node);
  } catch (error) {
    if (!isCoreError(error))
      context.violate(
        "operator",
        `${host} failed with an error that callers do not know: ${stackOf(error)}`,
      );
  }
}
