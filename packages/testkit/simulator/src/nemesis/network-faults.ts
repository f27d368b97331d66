import type { LinkOptions, NetworkFault } from "@octopii/testing";
import { getClientHost } from "../cluster/clients.ts";
import type { networkFaults as kinds, protocolFaults } from "../plan/kinds.ts";
import type { FaultAction, FaultContext, Injection } from "./fault.ts";

/** Packet size limits of `mtuBlackhole`. Heartbeats, votes and single small entries still fit. */
const mtuBytes = [700, 1_500] as const;
/** The links of `slowLink`: narrow, distant or both. Elections time out after about 200 ms. */
const slowLinks = [
  { bytesPerSecond: 16_000, minDelayMs: 5 },
  { bytesPerSecond: 125_000, minDelayMs: 20 },
  { bytesPerSecond: 125_000, minDelayMs: 70 },
  { bytesPerSecond: 0, minDelayMs: 350 },
] as const;
/** The simulated network's defaults, which no plan changes. */
const fastLink = { bytesPerSecond: 0, minDelayMs: 0.1 };
/** Enough time to elect a new leader, if that is possible. */
const maxLateLeaderMs = 1_000;
/** RPC's reset code for an oversized frame. It becomes `TOO_LARGE`, which counts as a bug. */
const frameTooLargeCode = 2;

type Kind = (typeof kinds | typeof protocolFaults)[number];

/** Partitions and faulty links. */
export const networkFaults: Readonly<Record<Kind, FaultAction>> = {
  halves: (context, injection) =>
    shape(context, injection, (hosts) =>
      context.world.network.splitInHalves(hosts, injection.random),
    ),
  isolate: (context, { member, durationMs }) =>
    among(context, () => context.world.network.isolate(member.host), durationMs),
  dropInbound: (context, { member, durationMs }) =>
    among(context, () => context.world.network.isolate(member.host, "in"), durationMs),
  dropOutbound: (context, { member, durationMs }) =>
    among(context, () => context.world.network.isolate(member.host, "out"), durationMs),
  // With fewer machines, these topologies would cut no link.
  bridge: (context, injection) =>
    context.fleet.members.length >= 3 &&
    shape(context, injection, (hosts) => context.world.network.bridge(hosts)),
  chain: (context, injection) =>
    context.fleet.members.length >= 3 &&
    shape(context, injection, (hosts) => context.world.network.chain(hosts)),
  majorityRing: (context, injection) =>
    context.fleet.members.length >= 4 &&
    shape(context, injection, (hosts) => context.world.network.majorityRing(hosts)),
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
  mtuBlackhole: (context, { member, random, durationMs, onHit }) => {
    const { network } = context.world;
    const others = context.fleet.members.filter((other) => other !== member);
    if (others.length === 0) return false;
    const { host } = random.pick(others);
    network.configureLink(member.host, host, { maxPacketBytes: random.pick(mtuBytes) });
    const before = network.counts.tooLarge;
    context.undo(durationMs, () => {
      network.configureLink(member.host, host, { maxPacketBytes: Number.MAX_SAFE_INTEGER });
      if (network.counts.tooLarge > before) onHit();
    });
    return "armed";
  },
  resetStream: (_context, { member, random }) => {
    const code = random.below(16);
    return member.process.resetStream(random, code === frameTooLargeCode ? 0 : code);
  },
  halfOpen: (_context, { member, random }) => member.process.loseConnection(random),
  refuseDials: (context, { member, random, durationMs }) => {
    const others = context.fleet.members.filter((other) => other !== member);
    if (others.length === 0) return false;
    const { host } = random.pick(others);
    const { network } = context.world;
    context.impose(network.refuse(host, member.host), durationMs);
    if (random.chance(1, 2)) context.impose(network.refuse(member.host, host), durationMs);
    return true;
  },
  slowLink,
  blockTcp: (context, { member, random, durationMs }) => {
    const others = context.fleet.members.filter((other) => other !== member);
    const { network } = context.world;
    const block = random.pick([
      (host: string) => network.cut(member.host, `${host}.tcp`),
      (host: string) => network.cut(host, `${member.host}.tcp`),
      (host: string) => network.refuse(`${host}.tcp`, member.host),
    ]);
    for (const { host } of others) context.impose(block(host), durationMs);
    return others.length > 0;
  },
};

type Impose = (hosts: readonly string[]) => Parameters<FaultContext["impose"]>[0];

/** Applies a fault to the members' hosts. Returns false if there are fewer than two. */
function among(context: FaultContext, impose: Impose, durationMs: number): boolean {
  const hosts = context.fleet.members.map(({ host }) => host);
  if (hosts.length < 2) return false;
  context.impose(impose(hosts), durationMs);
  return true;
}

/**
 * Applies a partition topology to the members in random order. Each remote client is either
 * unaffected or shares the connectivity of a random member.
 */
function shape(context: FaultContext, { random, durationMs }: Injection, impose: Impose): boolean {
  if (!among(context, (hosts) => impose(random.shuffle([...hosts])), durationMs)) return false;
  const { world, fleet, plan } = context;
  for (let number = 1; number <= Math.min(plan.clients, plan.remoteClients); number++) {
    if (random.chance(1, 2)) continue;
    const beside = random.pick(fleet.members).host;
    const beyond = fleet.members
      .map(({ host }) => host)
      .filter((host) => !world.network.reachable(beside, host));
    if (beyond.length > 0)
      context.impose(world.network.partition([getClientHost(number)], beyond), durationMs);
  }
  return true;
}

/**
 * Delays all traffic to and from the leader until the next leader has committed, then delivers it.
 * The old leader briefly sees a quorum of responses to its old requests.
 */
function lateLeader(context: FaultContext, { random, onHit }: Injection): boolean {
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
  // Sometimes let outbound messages through a little longer, so that delayed responses accumulate.
  context.world.scheduler().setTimer(random.pick([0, random.between(1, 100)]), () => {
    for (const { host } of others) clog(leader.host, host);
  });
  context.atNext("election", () =>
    context.atNext("commit", () => context.undo(random.exponential(1), free)),
  );
  onHit(leader);
  return true;
}

/**
 * Puts a member behind a link with little bandwidth or a long round trip. Packets wait in the
 * link's queue, and those that are queued when the fault ends still arrive late.
 */
function slowLink(context: FaultContext, { member, random, durationMs }: Injection): boolean {
  const others = context.fleet.members.filter((other) => other !== member);
  const configure = (options: LinkOptions): void => {
    for (const { host } of others) {
      context.world.network.configureLink(member.host, host, options);
      context.world.network.configureLink(host, member.host, options);
    }
  };
  configure(random.pick(slowLinks));
  context.undo(durationMs, () => configure(fastLink));
  return others.length > 0;
}

/** Clogs a random set of machines and unclogs them in random order. Source: FoundationDB. */
function swizzleClog(context: FaultContext, { random, durationMs }: Injection): boolean {
  const { network } = context.world;
  const hosts = context.fleet.members.map(({ host }) => host);
  const chosen = random.shuffle([...hosts]).slice(0, random.between(1, hosts.length));
  for (const host of chosen)
    for (const other of hosts)
      if (other !== host) context.impose(network.clog(other, host), random.exponential(durationMs));
  return hosts.length > 1;
}
