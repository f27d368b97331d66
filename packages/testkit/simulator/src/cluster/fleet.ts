import { hideRaftLimits } from "@octopii/common";
import type { Member } from "@octopii/core";
import { nodeOptionNames } from "@octopii/core/internal";
import type { SeededRandom, World } from "@octopii/testing";
import type { RaftOracle } from "../oracles/raft-oracle.ts";
import { drawLimits } from "../plan/draw.ts";
import type { ClusterPlan } from "../plan/plan.ts";
import type { NodeSource } from "./service-host.ts";
import {
  createInitialMembers,
  type GetOptions,
  getAddress,
  type MemberObserver,
  type MemberSetup,
  SimulatedMember,
} from "./simulated-member.ts";
import type { SimulatedStatus } from "./simulated-node.ts";

/** The dependencies shared by all machines of a {@link Fleet}. */
export interface FleetDependencies {
  readonly world: World;
  readonly plan: ClusterPlan;
  readonly source: NodeSource;
  readonly observer: MemberObserver;
  readonly getOptions: GetOptions;
  readonly oracle: Pick<RaftOracle, "committedIndex">;
}

/** The parts of a run that faults, clients and checks share. */
export interface RunContext {
  readonly world: World;
  readonly plan: ClusterPlan;
  readonly fleet: Fleet;
  readonly oracle: RaftOracle;
  /** Fails the run. */
  readonly violate: (oracle: string, message: string) => void;
  /** Counts a coverage mark. */
  readonly mark: (name: string) => void;
}

/**
 * All machines of a simulated cluster: the initial members and those started later to join it. IDs
 * are never reused.
 */
export class Fleet {
  /** Ordered by ID. Grows as machines are added. */
  readonly members: SimulatedMember[];
  readonly #deps: FleetDependencies;
  readonly #random: SeededRandom;
  #isBootstrapped = false;
  #jumpedMs = 0;

  constructor(deps: FleetDependencies) {
    this.#deps = deps;
    this.#random = deps.world.random.fork("fleet");
    const initialMembers = createInitialMembers(deps.plan.nodes);
    this.members = initialMembers.map(({ id }) => this.#make(id, { members: initialMembers }));
  }

  /**
   * Adds a machine with an empty disk, without starting it.
   * @param known - the members that it lists besides itself.
   */
  add(known: readonly Member[], join: boolean): SimulatedMember {
    const id = this.members.length + 1;
    const member = this.#make(id, {
      members: [...known, { id, address: getAddress(id) }],
      join,
    });
    this.members.push(member);
    return member;
  }

  /**
   * Whether every initial member has been admitted, and the first entry is committed. Until then
   * the cluster needs all of them.
   */
  get isBootstrapped(): boolean {
    if (this.#deps.oracle.committedIndex === 0) return false;
    this.#isBootstrapped ||= this.members
      .slice(0, this.#deps.plan.nodes)
      .every(({ hasHistory }) => hasHistory);
    return this.#isBootstrapped;
  }

  /** Steps the wall clocks of all machines, including those that join later. */
  jumpTime(milliseconds: number): void {
    this.#jumpedMs += milliseconds;
    for (const { process } of this.members) process.stepWallClock(milliseconds);
  }

  /** @returns undefined if there is no such member. */
  find(id: number): SimulatedMember | undefined {
    return this.members[id - 1];
  }

  /** Returns the running node that considers itself leader, choosing the highest term. */
  leader(): { member: SimulatedMember; status: SimulatedStatus } | null {
    let newest: { member: SimulatedMember; status: SimulatedStatus } | null = null;
    for (const member of this.members) {
      const status =
        member.process.state === "running" && member.isUp ? member.node?.status() : undefined;
      if (status?.role === "leader" && status.term > (newest?.status.term ?? 0))
        newest = { member, status };
    }
    return newest;
  }

  #make(id: number, setup: Pick<MemberSetup, "members" | "join">): SimulatedMember {
    const { world, plan, source, observer, getOptions } = this.#deps;
    const random = this.#random.fork(String(id));
    const electionDelayTicks = random.pick(plan.electionDelays);
    const own = plan.mixed ? drawLimits(random.fork("limits")) : {};
    const { electionTicks, leaseReads } = plan.tuning;
    // Leases require the same election timeout on every node.
    const isSlow =
      plan.mixed && !leaseReads && electionTicks !== undefined && random.fork("pace").chance(1, 3);
    const timeouts = { electionDelayTicks, ...(isSlow && { electionTicks: 2 * electionTicks }) };
    const options = Object.entries({ ...plan.tuning, ...own, ...timeouts });
    const pick = (isStable: boolean): object =>
      Object.fromEntries(options.filter(([name]) => nodeOptionNames.includes(name) === isStable));
    const member = new SimulatedMember(
      id,
      world,
      { ...pick(true), ...setup, tuning: hideRaftLimits(pick(false)) },
      source,
      observer,
      getOptions,
    );
    member.skew(random, plan.maxClockSkew);
    if (this.#jumpedMs > 0) member.process.stepWallClock(this.#jumpedMs);
    return member;
  }
}
