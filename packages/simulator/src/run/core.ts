import type { SeededRandom, World } from "@octopii/testing";
import type { Fleet } from "../cluster/fleet.js";
import type { SimulatedMember } from "../cluster/simulated-member.js";
import type { RaftOracle } from "../oracles/raft-oracle.js";

/** Members that must get along alone. */
export interface Core {
  readonly members: readonly SimulatedMember[];
  /** Whether it needs every one of its voters. */
  readonly isMinimal: boolean;
  /**
   * The one of them that the others still reach, if there is one. Any of those may lead then, unheard by the rest of the core: so it is the
   * bridge alone that must keep up and serve.
   */
  readonly bridge: SimulatedMember | null;
  /** Keeps all others out. @returns what ends that. */
  seclude(): () => void;
}

/** How a member is kept out. */
type Absence = "dead" | "paused" | "isolate" | "deaf" | "mute";

/**
 * Draws a core: a quorum of the voters, and sometimes more. All others stay as the faults have left them at this moment, dead, paused or cut
 * off; who is well is broken too. Source: VOPR's liveness phase. Null where there is nobody to keep out.
 */
export function drawCore(
  world: World,
  fleet: Fleet,
  oracle: RaftOracle,
  random: SeededRandom,
): Core | null {
  const { voters, learners, votersOutgoing } = oracle.configuration.configuration;
  const sound = (ids: readonly number[]): SimulatedMember[] =>
    ids
      .flatMap((id) => fleet.find(id) ?? [])
      .filter(({ outOfService }) => outOfService !== "damaged");
  const quorum = Math.floor(voters.length / 2) + 1;
  const candidates = random.shuffle(sound(voters));
  if (votersOutgoing.length > 0 || candidates.length < quorum) return null;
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
  const isAnybodyThere = others.some(({ isUp, process }) => isUp && process.state === "running");
  if (isAnybodyThere && chosen.length > 1 && random.chance(1, 5)) {
    const bridge = random.pick(chosen);
    const near = members.filter((member) => member !== bridge);
    return { members, isMinimal, bridge, seclude: () => part(world, near, others) };
  }
  const hows: Absence[] = ["dead", "isolate", "deaf", "mute", "paused"];
  const absences = others.map((member) => ({
    member,
    how: absenceOf(world, member, members) ?? random.pick(hows),
  }));
  const seclude = (): (() => void) => {
    const releases = absences.map(({ member, how }) => keepOut(world, member, how));
    return () => {
      for (const release of releases) release();
    };
  };
  return { members, isMinimal, bridge: null, seclude };
}

/** @returns what joins them again. */
function part({ network }: World, ...sides: readonly (readonly SimulatedMember[])[]): () => void {
  const fault = network.partition(...sides.map((side) => side.map(({ host }) => host)));
  return () => fault.heal();
}

/** What keeps a member from the core already; null for nothing. */
function absenceOf(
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

/** @returns what lets it in again. */
export function keepOut(world: World, member: SimulatedMember, how: Absence): () => void {
  if (how === "dead") {
    member.kill();
    // A fault that killed it before may yet have somebody start it again.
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
    how === "deaf" ? "in" : how === "mute" ? "out" : "both",
  );
  return () => fault.heal();
}
