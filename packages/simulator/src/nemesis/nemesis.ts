import type { NodeEvent } from "@octopii/core";
import type { Scheduler, Timer } from "@octopii/interfaces";
import type { NetworkFault, SeededRandom, World } from "@octopii/testing";
import type { Fleet } from "../cluster/fleet.js";
import type { SimulatedMember } from "../cluster/simulated-member.js";
import type { FaultKind } from "../plan/kinds.js";
import { type ClusterPlan, isKept } from "../plan/plan.js";
import { restingDisk } from "../plan/resting-disk.js";
import { catalogue } from "./catalogue.js";
import { DamageAtlas } from "./damage-atlas.js";
import type { Ambush, FaultContext, Moment } from "./fault.js";
import { Trials } from "./trials.js";

/** Faults that wait for one moment, at most; more are not armed. */
const maxArmed = 2;

/** Does harm to a cluster at random moments, and undoes it again a while later. */
export class Nemesis {
  /** Faults that did their harm, by kind. */
  readonly counts: Record<string, number> = {};
  /** Faults that waited for their moment, by kind, whether it came or not. */
  readonly armed: Record<string, number> = {};
  /** How many strokes there were, those included that were left out or had nothing to do. */
  struck = 0;
  /** Told of each stroke, with the time that was drawn for it; 0 if it did nothing. */
  onStrike: ((kind: FaultKind, host: string, durationMs: number) => void) | null = null;
  readonly atlas: DamageAtlas;
  readonly trials: Trials;
  readonly #world: World;
  readonly #scheduler: Scheduler;
  readonly #fleet: Fleet;
  readonly #plan: ClusterPlan;
  readonly #random: SeededRandom;
  readonly #delays: SeededRandom;
  readonly #violate: (oracle: string, message: string) => void;
  readonly #context: FaultContext;
  readonly #networkFaults = new Set<NetworkFault>();
  readonly #undoing = new Set<() => void>();
  readonly #waiting: Record<Moment, Ambush[]> = {
    commit: [],
    election: [],
    restore: [],
    installed: [],
    joint: [],
  };
  /** The operation that the first stroke does not wait beyond. */
  readonly #firstBy: number;
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(
    world: World,
    fleet: Fleet,
    plan: ClusterPlan,
    violate: (oracle: string, message: string) => void,
    mark: (name: string) => void,
  ) {
    this.#world = world;
    this.#scheduler = world.scheduler();
    this.#fleet = fleet;
    this.#plan = plan;
    this.#random = world.random.fork("nemesis");
    this.#delays = this.#random.fork("delays");
    this.#firstBy = (plan.operations * this.#random.fork("first").between(20, 50)) / 100;
    this.#violate = violate;
    this.atlas = new DamageAtlas(plan.nodes);
    this.trials = new Trials(() => this.#context, mark);
    this.#context = this.#makeContext();
  }

  start(): void {
    if (this.#plan.faults.length > 0) this.#schedule();
  }

  /** Clients begin their operation `number`. However few there are, the first stroke comes before half of them are over. */
  keepUpWith(number: number): void {
    if (
      this.struck === 0 &&
      number >= this.#firstBy &&
      !this.#isStopped &&
      this.#plan.faults.length > 0
    )
      this.#strike();
  }

  /** Strikes no more, undoes what waits to be undone, and heals disks and links. Who is dead stays dead. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    for (const waiting of Object.values(this.#waiting)) waiting.length = 0;
    for (const fault of this.#networkFaults) fault.heal();
    this.#world.network.heal();
    this.#world.network.configure({
      lossPerMillion: 0,
      duplicatePerMillion: 0,
      maxPacketBytes: Number.MAX_SAFE_INTEGER,
    });
    while (this.#undoing.size > 0) for (const undo of this.#undoing) undo();
    for (const { process } of this.#fleet.members) {
      process.disk.faults.clear();
      process.disk.silentFaults.clear();
      process.disk.configure(restingDisk(this.#plan));
    }
  }

  /** A member's disk has made its node stop: somebody will start it again. */
  attend(member: SimulatedMember): void {
    member.hasFailed = true;
    this.#context.undo(this.#random.pick([1, 100]) + this.#random.exponential(50), () => {
      if (!member.hasFailed || member.outOfService === "held") return;
      member.kill();
      member.start();
    });
  }

  /** What a node says may be what a fault waits for. */
  observe(id: number, event: NodeEvent): void {
    if (event.type === "commit") this.#fire("commit", id, event);
    else if (event.type === "role" && event.role === "leader") this.#fire("election", id, event);
    else if (event.type === "snapshot" && event.phase === "restored")
      this.#fire("restore", id, event);
    else if (event.type === "restored") this.#fire("installed", id, event);
    else if (event.type === "configuration" && event.configuration.votersOutgoing.length > 0)
      this.#fire("joint", id, event);
  }

  #fire(moment: Moment, id: number, event: NodeEvent): void {
    const member = this.#fleet.find(id);
    const strike = member === undefined ? undefined : this.#waiting[moment].shift();
    if (member !== undefined) strike?.(member, event);
  }

  #schedule(): void {
    const delayMs = 1 + this.#delays.exponential(this.#plan.meanMsBetweenFaults);
    this.#timer = this.#scheduler.setTimer(delayMs, () => {
      this.#strike();
      this.#schedule();
    });
  }

  #strike(): void {
    const number = ++this.struck;
    if (!isKept(this.#plan.keep.faults, number)) return;
    const random = this.#random.fork(`strike ${number}`);
    const { faults } = this.#plan;
    // The first may be the only one, so it tries kind after kind until one does harm.
    const kinds = number === 1 ? random.shuffle([...faults]) : [random.pick(faults)];
    for (const kind of kinds) if (this.#inflict(kind, number, random)) return;
  }

  /** @returns whether it has done harm already. */
  #inflict(kind: FaultKind, number: number, random: SeededRandom): boolean {
    const member = this.#victim(random);
    const durationMs = random.pick([5, 50, 300, 1_500]) + random.exponential(50);
    let hasHit = false;
    const hits = (victim = member): void => {
      if (!hasHit) this.#count(this.counts, "fault", kind, victim, number);
      hasHit = true;
    };
    const outcome = catalogue[kind](this.#context, { random, member, durationMs, hits });
    this.onStrike?.(kind, member.host, outcome === false ? 0 : durationMs);
    if (outcome === "armed") this.#count(this.armed, "armed", kind, member, number);
    else if (outcome) hits();
    return hasHit;
  }

  #count(
    counts: Record<string, number>,
    what: string,
    kind: FaultKind,
    member: SimulatedMember,
    number: number,
  ): void {
    counts[kind] = (counts[kind] ?? 0) + 1;
    this.#world.note(member.host, `${what}:${kind}`, number);
  }

  /** Whoever leads more often than others: most of what can go wrong begins with the end of a leader. */
  #victim(random: SeededRandom): SimulatedMember {
    const leader = random.chance(1, 3) ? this.#fleet.leader() : null;
    return leader?.member ?? random.pick(this.#fleet.members);
  }

  #makeContext(): FaultContext {
    const context: FaultContext = {
      world: this.#world,
      fleet: this.#fleet,
      plan: this.#plan,
      atlas: this.atlas,
      trials: this.trials,
      impose: (fault, durationMs) => {
        this.#networkFaults.add(fault);
        this.#scheduler.setTimer(durationMs, () => {
          fault.heal();
          this.#networkFaults.delete(fault);
        });
      },
      undo: (durationMs, work) => {
        const once = (): void => {
          timer.cancel();
          if (this.#undoing.delete(once)) work();
        };
        const timer = this.#scheduler.setTimer(durationMs, once);
        this.#undoing.add(once);
      },
      later: (afterMs, work) =>
        this.#scheduler.setTimer(afterMs, () => {
          if (!this.#isStopped) work();
        }),
      atNext: (moment, strike) => {
        const isFree = this.#waiting[moment].length < maxArmed;
        if (isFree) this.#waiting[moment].push(strike);
        return isFree;
      },
      revive: (member, afterMs) => this.#scheduler.setTimer(afterMs, () => member.start()),
      violate: this.#violate,
    };
    return context;
  }
}
