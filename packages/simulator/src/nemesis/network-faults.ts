import type { NetworkFault } from "@octopii/testing";
import { clientHostOf } from "../cluster/clients.js";
import type { networkFaults as kinds } from "../plan/kinds.js";
import type { FaultAction, FaultContext, Strike } from "./fault.js";

/** Packets above this many bytes are lost on a narrow path; heartbeats, votes and single small entries are below it. */
const narrowPathBytes = [700, 1_500] as const;
/** By then somebody else has been elected, or nobody is. */
const maxLateLeaderMs = 1_000;

/** Partitions of all shapes, and links that misbehave. */
export const networkFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  halves: (context, strike) =>
    shape(context, strike, (hosts) => context.world.network.splitInHalves(hosts, strike.random)),
  isolate: (context, { member, durationMs }) =>
    among(context, () => context.world.network.isolate(member.host), durationMs),
  deaf: (context, { member, durationMs }) =>
    among(context, () => context.world.network.isolate(member.host, "in"), durationMs),
  mute: (context, { member, durationMs }) =>
    among(context, () => context.world.network.isolate(member.host, "out"), durationMs),
  // Among fewer machines, these shapes part nobody.
  bridge: (context, strike) =>
    context.fleet.members.length >= 3 &&
    shape(context, strike, (hosts) => context.world.network.bridge(hosts)),
  chain: (context, strike) =>
    context.fleet.members.length >= 3 &&
    shape(context, strike, (hosts) => context.world.network.chain(hosts)),
  majorityRing: (context, strike) =>
    context.fleet.members.length >= 4 &&
    shape(context, strike, (hosts) => context.world.network.majorityRing(hosts)),
  clog: (context, { member, random, durationMs }) =>
    among(
      context,
      (hosts) =>
        context.world.network.clog(
          member.host,
          random.pick(hosts.filter((host) => host !== member.host)),
        ),
      durationMs,
    ),
  swizzleClog,
  lateLeader,
  loss: ({ world }, { random }) => {
    const lossPerMillion = random.pick([0, 50_000, 300_000]);
    world.network.configure({ lossPerMillion });
    return lossPerMillion > 0;
  },
  duplication: ({ world }, { random }) => {
    const duplicatePerMillion = random.pick([0, 50_000, 500_000]);
    world.network.configure({ duplicatePerMillion });
    return duplicatePerMillion > 0;
  },
  narrowPath: (context, { member, random, durationMs, hits }) => {
    const { network } = context.world;
    const others = context.fleet.members.filter((other) => other !== member);
    if (others.length === 0) return false;
    const { host } = random.pick(others);
    network.configureLink(member.host, host, { maxPacketBytes: random.pick(narrowPathBytes) });
    const before = network.counts.tooLarge;
    context.undo(durationMs, () => {
      network.configureLink(member.host, host, { maxPacketBytes: Number.MAX_SAFE_INTEGER });
      if (network.counts.tooLarge > before) hits();
    });
    return "armed";
  },
  resetStream: (_context, { member, random }) =>
    member.process.resetStream(random, random.below(16)),
  halfOpen: (_context, { member, random }) => member.process.loseConnection(random),
};

type Impose = (hosts: readonly string[]) => Parameters<FaultContext["impose"]>[0];

/** A fault among all machines. */
function among(context: FaultContext, impose: Impose, durationMs: number): boolean {
  const hosts = context.fleet.members.map(({ host }) => host);
  if (hosts.length < 2) return false;
  context.impose(impose(hosts), durationMs);
  return true;
}

/** A partition that depends on who stands where: by chance. A client's machine stands outside of it, or beside a member, and reaches whom that does. */
function shape(context: FaultContext, { random, durationMs }: Strike, impose: Impose): boolean {
  if (!among(context, (hosts) => impose(random.shuffle([...hosts])), durationMs)) return false;
  const { world, fleet, plan } = context;
  for (let number = 1; number <= Math.min(plan.clients, plan.remoteClients); number++) {
    if (random.chance(1, 2)) continue;
    const beside = random.pick(fleet.members).host;
    const beyond = fleet.members
      .map(({ host }) => host)
      .filter((host) => !world.network.reachable(beside, host));
    if (beyond.length > 0)
      context.impose(world.network.partition([clientHostOf(number)], beyond), durationMs);
  }
  return true;
}

/**
 * Nobody hears the leader, nor it anybody, until the next one has committed; then everything arrives that was held back. For a moment the old one
 * leads on, by answers to what it asked long before.
 */
function lateLeader(context: FaultContext, { random, hits }: Strike): boolean {
  const { network } = context.world;
  const leader = context.fleet.leader()?.member;
  const others = context.fleet.members.filter((member) => member !== leader);
  if (leader === undefined || others.length < 2) return false;
  const clogs: NetworkFault[] = [];
  const clog = (from: string, to: string): void => {
    const fault = network.clog(from, to);
    clogs.push(fault);
    context.impose(fault, maxLateLeaderMs);
  };
  const free = (): void => {
    for (const fault of clogs) fault.heal();
  };
  for (const { host } of others) clog(host, leader.host);
  // Sometimes it is heard a while longer, and what it hears too late gathers.
  context.world.scheduler().setTimer(random.pick([0, random.between(1, 100)]), () => {
    for (const { host } of others) clog(leader.host, host);
  });
  context.atNext("election", () =>
    context.atNext("commit", () => context.undo(random.exponential(1), free)),
  );
  hits(leader);
  return true;
}

/** Clogs machines one after the other, and frees them in another order. Source: FoundationDB. */
function swizzleClog(context: FaultContext, { random, durationMs }: Strike): boolean {
  const { network } = context.world;
  const hosts = context.fleet.members.map(({ host }) => host);
  const chosen = random.shuffle([...hosts]).slice(0, random.between(1, hosts.length));
  for (const host of chosen)
    for (const other of hosts)
      if (other !== host) context.impose(network.clog(other, host), random.exponential(durationMs));
  return hosts.length > 1;
}
