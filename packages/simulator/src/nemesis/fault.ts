import type { NodeEvent } from "@octopii/core";
import type { NetworkFault, SeededRandom, World } from "@octopii/testing";
import type { Fleet } from "../cluster/fleet.js";
import type { SimulatedMember } from "../cluster/simulated-member.js";
import type { ClusterPlan } from "../plan/plan.js";
import type { DamageAtlas } from "./damage-atlas.js";
import type { Trials } from "./trials.js";

/** A moment that a fault may wait for. At `restore` a snapshot has replaced the log in memory alone; at `installed`, on the disk too. */
export type Moment = "commit" | "election" | "restore" | "installed" | "joint";

/** What is done at such a moment, given who has said what. */
export type Ambush = (member: SimulatedMember, event: NodeEvent) => void;

/** What faults act on, and how they are undone. */
export interface FaultContext {
  readonly world: World;
  readonly fleet: Fleet;
  readonly plan: ClusterPlan;
  readonly atlas: DamageAtlas;
  readonly trials: Trials;
  /** Heals a fault of the network after a while. */
  impose(fault: NetworkFault, durationMs: number): void;
  /** Runs `work` after a while, if the faults are not over by then; it runs at their end otherwise. */
  undo(durationMs: number, work: () => void): void;
  /** Runs `work` after a while, if the faults are not over by then; never otherwise. */
  later(afterMs: number, work: () => void): void;
  /**
   * Runs `strike` when a node next says that it has committed something, won an election, taken a snapshot over, or entered a joint
   * configuration; before it can do anything more.
   * @returns false if enough wait for that moment already.
   */
  atNext(moment: Moment, strike: Ambush): boolean;
  /** Starts a node again, a while after its process died. */
  revive(member: SimulatedMember, afterMs: number): void;
  /** The nodes did what they must not. */
  violate(oracle: string, message: string): void;
}

/** One stroke of bad luck. */
export interface Strike {
  /** Numbers of its own: what one fault draws shifts no other. */
  readonly random: SeededRandom;
  readonly member: SimulatedMember;
  readonly durationMs: number;
  /** To be called when a fault that was only armed does its harm, or one finds its own `victim`. Further calls count for nothing. */
  readonly hits: (victim?: SimulatedMember) => void;
}

/** Does harm. @returns whether it has; `armed` if that is still to come, and may never: then it calls `hits`. */
export type FaultAction = (context: FaultContext, strike: Strike) => boolean | "armed";

/** How long a process or a disk stands still: now and then for longer than anybody waits, which is five seconds for a peer's greeting. */
export const standstillMs = ({ random, durationMs }: Strike): number =>
  random.chance(1, 12) ? random.between(5_500, 8_000) : durationMs;
