import type { Client } from "@octopii/core";
import type { Scheduler } from "@octopii/interfaces";
import type { SeededRandom, World } from "@octopii/testing";
import type { Workload } from "../service/service.js";
import { type Clients, targetAmong, targetOf } from "./clients.js";
import { type Ending, type Operations, show, type Target } from "./operations.js";
import type { SimulatedMember } from "./simulated-member.js";

/** What failed is asked for again after this long, on average. */
const retryMs = 50;
/** A workload that has written nothing in so many operations, all of them answered, need not write. */
const maxReads = 100;

/** What a probe works with. */
export interface ProbeParts<Input, Output> {
  readonly world: World;
  readonly workload: Workload<Input, Output>;
  readonly operations: Operations<Input, Output>;
  readonly clients: Clients<Input, Output>;
}

/** Something that a healed cluster has to serve. */
interface Demand {
  readonly what: string;
  /** Whoever is asked for it, each time anew: a node may have been started again. */
  readonly target: () => Target | null;
  /** What came of the last try. */
  why: string;
}

/**
 * Holds a healed cluster to what it is there for: a leader and equal replicas are worth nothing if nobody is served. Something is written, and
 * then everything is read, each through one member or over the network, again and again until it is done.
 */
export class ServiceProbe<Input, Output> {
  readonly #parts: ProbeParts<Input, Output>;
  readonly #scheduler: Scheduler;
  readonly #unserved = new Set<Demand>();
  #remote: Client | null = null;
  #draws = 0;

  constructor(parts: ProbeParts<Input, Output>) {
    this.#parts = parts;
    this.#scheduler = parts.world.scheduler();
  }

  /** @param members - who must serve everything. */
  start(members: readonly SimulatedMember[], occasion: string): void {
    const random = this.#parts.world.random.fork(occasion);
    this.#remote ??= this.#parts.clients.connect("probe", random);
    this.#write(this.#demand("a write", members, random), random, () => {
      for (const input of this.#parts.workload.finalReads?.() ?? [])
        this.#read(this.#demand(show(input), members, random), input, random);
    });
  }

  /** Asks no more for what is not served yet. */
  stop(): void {
    this.#unserved.clear();
  }

  get isServed(): boolean {
    return this.#unserved.size === 0;
  }

  /** What is not served, for people. */
  get complaint(): string {
    return [...this.#unserved].map(({ what, why }) => `${what} (${why})`).join(", ");
  }

  #demand(what: string, members: readonly SimulatedMember[], random: SeededRandom): Demand {
    const remote = this.#remote;
    const member = remote !== null && random.chance(1, 2) ? null : random.pick(members);
    const where = member === null ? "over the network" : `through ${member.host}`;
    const target = (): Target | null =>
      member === null ? remote && targetOf(remote) : targetAmong([member], random);
    const demand = { what: `${what} ${where}`, target, why: "no answer" };
    this.#unserved.add(demand);
    return demand;
  }

  /** Each try is an operation of its own: what failed may happen yet, and must not happen twice. */
  #write(demand: Demand, random: SeededRandom, then: () => void): void {
    const { workload, clients } = this.#parts;
    let reads = 0;
    const write = (): void => {
      const number = clients.planned + ++this.#draws;
      const input = workload.next({ random: random.fork(`write ${number}`), number });
      this.#ask(demand, input, random, (ending) => {
        reads = isAnswer(ending) ? reads + 1 : 0;
        if (!ending.hasWritten && reads < maxReads)
          return this.#later(reads > 0 ? 0 : retryMs, random, write);
        this.#unserved.delete(demand);
        then();
      });
    };
    write();
  }

  #read(demand: Demand, input: Input, random: SeededRandom): void {
    this.#ask(demand, input, random, (ending) => {
      if (isAnswer(ending)) this.#unserved.delete(demand);
      else this.#later(retryMs, random, () => this.#read(demand, input, random));
    });
  }

  #ask(demand: Demand, input: Input, random: SeededRandom, then: (ending: Ending) => void): void {
    const { operations, clients } = this.#parts;
    if (!this.#unserved.has(demand)) return;
    clients.asked++;
    operations.run(operations.recorder.newProcess(), input, demand.target(), random, (ending) => {
      if (!isAnswer(ending)) demand.why = ending.why;
      if (this.#unserved.has(demand)) then(ending);
    });
  }

  #later(meanMs: number, random: SeededRandom, work: () => void): void {
    this.#scheduler.setTimer(random.exponential(meanMs), work);
  }
}

/** A state machine that refuses something has been asked. */
const isAnswer = ({ outcome }: Ending): boolean => outcome === "ok" || outcome === "refused";
