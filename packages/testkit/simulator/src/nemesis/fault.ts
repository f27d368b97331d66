import type { NodeEvent } from "@octopii/core";
import type { NetworkFault, SeededRandom } from "@octopii/testing";
import type { RunContext } from "../cluster/fleet.ts";
import type { SimulatedMember } from "../cluster/simulated-member.ts";
import type { BadDiskChecks } from "./bad-disk-checks.ts";
import type { FaultAtlas } from "./fault-atlas.ts";

/**
 * An event that a fault can wait for. At `restore`, a snapshot has replaced the log in memory only.
 * At `installed`, it is also on disk.
 */
export type Trigger = "commit" | "election" | "restore" | "installed" | "joint";

/** Runs when a trigger fires, with the member and its event. */
export type TriggerHandler = (member: SimulatedMember, event: NodeEvent) => void;

/** The cluster that faults act on, and helpers to schedule and undo them. */
export interface FaultContext extends RunContext {
  readonly atlas: FaultAtlas;
  readonly badDiskChecks: BadDiskChecks;
  /** Heals a network fault after `durationMs`. */
  impose(fault: NetworkFault, durationMs: number): void;
  /** Runs `work` after `durationMs`, or when the fault phase ends if that is earlier. */
  undo(durationMs: number, work: () => void): void;
  /** Runs `work` after `afterMs`, unless the fault phase has ended by then. */
  later(afterMs: number, work: () => void): void;
  /**
   * Runs `handler` synchronously the next time any node emits the trigger event.
   * @returns false if too many handlers are already waiting for it.
   */
  atNext(trigger: Trigger, handler: TriggerHandler): boolean;
  /** Restarts a dead node after `afterMs`. */
  revive(member: SimulatedMember, afterMs: number): void;
}

/** The parameters of one injected fault. */
export interface Injection {
  /** A separate random stream, so that one fault's choices do not affect another's. */
  readonly random: SeededRandom;
  readonly member: SimulatedMember;
  readonly durationMs: number;
  /**
   * Call when an armed fault takes effect, or to name a different `victim`. Only the first call
   * counts.
   */
  readonly onHit: (victim?: SimulatedMember) => void;
}

/**
 * Injects a fault. Returns whether it took effect, or `armed` if it is waiting for a trigger. An
 * armed fault calls `onHit` if it takes effect later.
 */
export type FaultAction = (context: FaultContext, injection: Injection) => boolean | "armed";

/**
 * Returns how long a process or disk stalls. It occasionally exceeds every timeout, the longest of
 * which is the five-second handshake timeout.
 */
export const drawStallMs = ({ random, durationMs }: Injection): number =>
  random.chance(1, 12) ? random.between(5_500, 8_000) : durationMs;
