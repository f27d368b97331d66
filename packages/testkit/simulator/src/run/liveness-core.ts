import type { SeededRandom, World } from "@octopii/testing";
import type { Fleet } from "../cluster/fleet.ts";
import type { SimulatedMember } from "../cluster/simulated-member.ts";
import type { RaftOracle } from "../oracles/raft-oracle.ts";

/** A subset of the members that contains a quorum and must make progress without the others. */
export interface LivenessCore {
  readonly members: readonly SimulatedMember[];
  /** Whether it has exactly a quorum of voters. */
  readonly isMinimal: boolean;
  /**
   * The only core member that the other nodes can still reach, if any. An outside node may then
   * lead without reaching the rest of the core, so only the bridge must catch up and serve.
   */
  readonly bridge: SimulatedMember | null;
  /**
   * Cuts off all other nodes.
   * @returns a function that undoes it.
   */
  isolate(): () => void;
}

/** How a member is kept out of the core. */
type Absence = "dead" | "paused" | "isolate" | "dropInbound" | "dropOutbound";

/**
 * Draws a core with at least a quorum of the voters. Other nodes stay dead, paused or partitioned
 * as the faults left them, and healthy ones get a new fault. Returns null if no node can be
 * excluded. Source: the liveness phase of TigerBeetle's VOPR.
 */
export function drawCore(
  world: World,
  fleet: Fleet,
  oracle: RaftOracle,
  random: SeededRandom,
): LivenessCore | null {
  const { voters, learners, votersOutgoing } = oracle.configuration.configuration;
  const sound = (ids: readonly number[]): SimulatedMember[] =>
    ids
      .flatMap((id) => fleet.find(id) ?? [])
      .filter(({ outOfService, wasDamaged }) => outOfService !== "dataLost" && !wasDamaged);
  const quorum = Math.floor(voters.length / 2) + 1;
  const candidates = random.shuffle(sound(voters));
  if (!fleet.isBootstrapped || votersOutgoing.length > 0 || candidates.length < quorum) return null;
  const chosen = candidates.slice(
    0,
    random.chance(2, 3) ? quorum : Math.max(quorum, voters.length - 1),
  );
  const members = [
    ...chosen,
    ...sound(learners).filter(() => chosen.length < voters.length && random.chance(1, 2)),
  ];
  const others = fleet.members.filter((member) => !members.includes(member));
  if (others.length === 0) return null;
  const isMinimal = chosen.length === quorum;
  const isAnyOtherRunning = others.some(({ isUp, process }) => isUp && process.state === "running");
  if (isAnyOtherRunning && chosen.length > 1 && random.chance(1, 5)) {
    const bridge = random.pick(chosen);
    const near = members.filter((member) => member !== bridge);
    return { members, isMinimal, bridge, isolate: () => part(world, near, others) };
  }
  const absenceKinds: Absence[] = ["dead", "isolate", "dropInbound", "dropOutbound", "paused"];
  const absences = others.map((member) => ({
    member,
    how: findAbsence(world, member, members) ?? random.pick(absenceKinds),
  }));
  const isolate = (): (() => void) => {
    const releases = absences.map(({ member, how }) => keepOut(world, member, how));
    return () => {
      for (const release of releases) release();
    };
  };
  return { members, isMinimal, bridge: null, isolate };
}

/**
 * Partitions the sides.
 * @returns a function that heals the partition.
 */
function part({ network }: World, ...sides: readonly (readonly SimulatedMember[])[]): () => void {
  const fault = network.partition(...sides.map((side) => side.map(({ host }) => host)));
  return () => fault.heal();
}

/** Returns the fault that already separates a member from the core, or null. */
function findAbsence(
  { network }: World,
  { isUp, process, host }: SimulatedMember,
  core: readonly SimulatedMember[],
): Absence | null {
  if (!isUp) return "dead";
  if (process.state === "paused") return "paused";
  return core.every((one) => network.reachable(host, one.host) && network.reachable(one.host, host))
    ? null
    : "isolate";
}

/**
 * Keeps a member out of the core.
 * @returns a function that undoes it.
 */
export function keepOut(world: World, member: SimulatedMember, how: Absence): () => void {
  // A member may have died since `how` was drawn. Pausing it would not block its restart.
  if (how === "dead" || (how === "paused" && member.process.state === "dead")) {
    member.kill();
    // Block restarts that earlier faults have scheduled.
    const service = member.outOfService;
    member.outOfService ??= "held";
    return () => {
      member.outOfService = service;
    };
  }
  if (how === "paused") {
    const { process } = member;
    process.pause();
    return () => {
      process.resume();
      member.disturb();
    };
  }
  const fault = world.network.isolate(
    member.host,
    how === "dropInbound" ? "in" : how === "dropOutbound" ? "out" : "both",
  );
  return () => fault.heal();
}
