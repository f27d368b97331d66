import type { Client } from "@octopii/core";
import type { Scheduler } from "@octopii/interfaces";
import type { SeededRandom, World } from "@octopii/testing";
import type { SimulatedService } from "../service/service.ts";
import { type Clients, createRemoteTarget } from "./clients.ts";
import { type Completion, type Operations, show, type Target } from "./operations.ts";
import type { Endpoint } from "./service-host.ts";
import type { SimulatedMember } from "./simulated-member.ts";

/** Mean delay before a retry. */
const retryMs = 50;
/** After this many consecutive responses without a write, the workload counts as read-only. */
const maxReads = 100;

/** The dependencies of a {@link ServiceProbe}. */
export interface ProbeDependencies {
  readonly world: World;
  readonly service: SimulatedService;
  readonly operations: Operations;
  readonly clients: Clients;
}

/** A request that a healed cluster must serve. */
interface ProbeRequest {
  readonly what: string;
  /** Evaluated for each attempt, because the node may have restarted. */
  readonly target: () => Target | null;
  /** The error of the last attempt. */
  why: string;
}

/**
 * Checks that a healed cluster serves clients, which convergence alone does not prove. Performs one
 * write and then all final reads, each on one member or over the network, retrying until they
 * succeed.
 */
export class ServiceProbe {
  readonly #deps: ProbeDependencies;
  readonly #scheduler: Scheduler;
  readonly #unserved = new Set<ProbeRequest>();
  #remote: Client | Endpoint | null = null;
  #draws = 0;

  constructor(deps: ProbeDependencies) {
    this.#deps = deps;
    this.#scheduler = deps.world.scheduler();
  }

  /**
   * @param members - the members that must serve requests.
   * @param streamName - names the random stream, so changing it changes what a seed does.
   */
  start(members: readonly SimulatedMember[], streamName: string): void {
    const random = this.#deps.world.random.fork(streamName);
    if (this.#deps.clients.canConnect) this.#remote ??= this.#deps.clients.connect("probe", random);
    this.#write(this.#createRequest("a write", members, random), random, () => {
      for (const input of this.#deps.service.workload.finalReads?.() ?? [])
        this.#read(this.#createRequest(show(input), members, random), input, random);
    });
  }

  /** Stops retrying. */
  stop(): void {
    this.#unserved.clear();
  }

  get isServed(): boolean {
    return this.#unserved.size === 0;
  }

  /** The pending requests and their last errors, for a failure message. */
  get pendingSummary(): string {
    return [...this.#unserved].map(({ what, why }) => `${what} (${why})`).join(", ");
  }

  #createRequest(
    what: string,
    members: readonly SimulatedMember[],
    random: SeededRandom,
  ): ProbeRequest {
    const remote = this.#remote;
    const member = remote !== null && random.chance(1, 2) ? null : random.pick(members);
    const where = member === null ? "over the network" : `through ${member.host}`;
    const target = (): Target | null =>
      member === null
        ? remote && createRemoteTarget(remote)
        : this.#deps.clients.pickTarget([member], random);
    const request = { what: `${what} ${where}`, target, why: "no response" };
    this.#unserved.add(request);
    return request;
  }

  /**
   * Each attempt is a new operation: an earlier one may still take effect and must not be repeated.
   */
  #write(request: ProbeRequest, random: SeededRandom, then: () => void): void {
    const { service, clients } = this.#deps;
    let reads = 0;
    const write = (): void => {
      const number = clients.planned + ++this.#draws;
      const input = service.workload.next({ random: random.fork(`write ${number}`), number });
      this.#send(request, input, random, (completion) => {
        reads = isResponse(completion) ? reads + 1 : 0;
        if (!completion.hasWritten && reads < maxReads)
          return this.#later(reads > 0 ? 0 : retryMs, random, write);
        this.#unserved.delete(request);
        then();
      });
    };
    write();
  }

  #read(request: ProbeRequest, input: unknown, random: SeededRandom): void {
    this.#send(request, input, random, (completion) => {
      if (isResponse(completion)) this.#unserved.delete(request);
      else this.#later(retryMs, random, () => this.#read(request, input, random));
    });
  }

  #send(
    request: ProbeRequest,
    input: unknown,
    random: SeededRandom,
    then: (completion: Completion) => void,
  ): void {
    const { operations, clients } = this.#deps;
    if (!this.#unserved.has(request)) return;
    clients.unplanned++;
    operations.run(
      operations.recorder.newProcess(),
      input,
      request.target(),
      random,
      (completion) => {
        if (!isResponse(completion)) request.why = completion.why;
        if (this.#unserved.has(request)) then(completion);
      },
    );
  }

  #later(meanMs: number, random: SeededRandom, work: () => void): void {
    this.#scheduler.setTimer(random.exponential(meanMs), work);
  }
}

/** A rejection counts as a response, because the state machine handled the request. */
const isResponse = ({ outcome }: Completion): boolean => outcome === "ok" || outcome === "rejected";
