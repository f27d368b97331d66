import { hashText } from "../random/seed.js";
import type { EventOwner, LifetimeState, SimulatedEvent } from "./simulated-event.js";

/**
 * The owner of events: one incarnation of a simulated process, or the world itself. Its events are
 * held while it is paused, and discarded when it dies.
 */
export class Lifetime implements EventOwner {
  readonly name: string;
  readonly nameHash: number;
  /** The process ID shown in messages, or 0 for the world. */
  readonly pid: number;
  state: LifetimeState = "running";
  held: SimulatedEvent[] = [];
  frozen: [delayUs: number, event: SimulatedEvent][] | null = null;

  constructor(name: string, pid: number) {
    this.name = name;
    this.pid = pid;
    this.nameHash = hashText(name);
  }

  get alive(): boolean {
    return this.state !== "dead";
  }
}
