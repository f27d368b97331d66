import { type Client, createClient, type NodeEvent } from "@octopii/core";
import type { Scheduler } from "@octopii/interfaces";
import type { SeededRandom, World } from "@octopii/testing";
import { type ClusterPlan, isKept } from "../plan/plan.js";
import type { Workload } from "../service/service.js";
import type { Fleet } from "./fleet.js";
import type { Operations, Target } from "./operations.js";
import { SessionClient, sessionTimeoutMs } from "./session-client.js";
import type { SimulatedMember } from "./simulated-member.js";

/** A client gives up waiting after this; what it asked for may happen all the same. Longer than any call may take on a live node. */
const patienceMs = 2_500;
/** The same of a client that writes in sessions, and so goes on trying for longer. */
const sessionPatienceMs = sessionTimeoutMs + 1_000;
/** By when a remote client answers. Shorter than the patience. */
const remoteTimeoutMs = 1_000;
/** Between two operations of a client, on average: under faults, and when there are none left to wait for. */
const pauseMs = { underFaults: 16, afterwards: 1 };

/** What clients work with. */
export interface ClientParts<Input, Output> {
  readonly world: World;
  readonly fleet: Fleet;
  readonly plan: ClusterPlan;
  readonly workload: Workload<Input, Output>;
  readonly operations: Operations<Input, Output>;
  /** Told before the plan's operations up to `number` begin. */
  readonly onOperation: (number: number) => void;
}

/** One client: its numbers, and its connection to the cluster if it stands outside. */
interface ClientState {
  readonly random: SeededRandom;
  readonly bursts: SeededRandom;
  readonly remote: Target | null;
  /** Its processes that wait for nothing. In a history, a process has one operation at a time. */
  readonly idle: number[];
}

/** Clients that use a cluster, through whichever member they find alive or over the network. */
export class Clients<Input, Output> {
  started = 0;
  /** Of those, the ones that the plan leaves out: they have a number, and nothing else. */
  leftOut = 0;
  /** Operations that belong to no client of the plan, and so cannot be left out of a run. */
  asked = 0;
  readonly #parts: ClientParts<Input, Output>;
  readonly #scheduler: Scheduler;
  readonly #remotes: Client[] = [];
  readonly #clients: ClientState[] = [];
  /** Who is asked once the faults are over, each in its own process: remote clients know only the founders, who may all be gone. */
  #healed: readonly SimulatedMember[] | null = null;
  #active = 0;
  /** The plan's operations that are under way. */
  #open = 0;
  /** Who was elected last, until it commits; 0 for nobody. */
  #newLeader = 0;
  #limit = 0;

  constructor(parts: ClientParts<Input, Output>) {
    this.#parts = parts;
    this.#scheduler = parts.world.scheduler();
  }

  /** Starts the plan's clients, who together do the plan's operations. */
  start(): void {
    const { clients, remoteClients } = this.#parts.plan;
    for (let number = 1; number <= clients; number++)
      this.#clients.push(this.#client(number, number <= remoteClients));
    this.#work();
  }

  /** Does the operations that the faults have left no time for. */
  finish(members: readonly SimulatedMember[]): void {
    this.#healed = members;
    if (this.started < this.planned) this.#work();
  }

  get planned(): number {
    return this.#parts.plan.operations;
  }

  /** No operation begins any more; those under way come to their end. */
  stop(): void {
    this.#limit = this.started;
  }

  get isDone(): boolean {
    return this.#active === 0;
  }

  /** Whoever still takes itself for the leader when the next one commits is asked at once: such a moment is short, and rarely met by chance. */
  observe(id: number, event: NodeEvent): void {
    if (event.type === "role" && event.role === "leader") this.#newLeader = id;
    if (event.type !== "commit" || id !== this.#newLeader) return;
    this.#newLeader = 0;
    // Where leaders are deposed faster than questions run out, whoever waits for the last operation would wait for ever.
    if (this.started >= this.#limit && !this.isDone) return;
    const deposed = this.#parts.fleet.members.filter(
      (member) => member.id !== id && member.node?.isLeader === true,
    );
    if (deposed.length > 0)
      this.#scheduler.nextTurn(() => this.#ask(deposed, `deposed by ${id} at ${event.index}`));
  }

  /** Closes the remote clients. */
  async close(): Promise<void> {
    await Promise.all(this.#remotes.map((remote) => remote.close()));
  }

  /** A client on a machine of its own, that knows where all members are. */
  connect(name: string, random: SeededRandom): Client {
    const process = this.#parts.world.process(name, {
      identity: { name, cluster: "simulated", nodeId: null },
    });
    const addresses = random.shuffle(this.#parts.fleet.members.map(({ address }) => address));
    const { transport, clock, scheduler } = process;
    const timing = { requestTimeoutMs: remoteTimeoutMs, connectTimeoutMs: 500 };
    const remote = createClient(
      { addresses, ...timing },
      { transport, clock, scheduler, random: process.random },
    );
    this.#remotes.push(remote);
    return remote;
  }

  /** Asks all questions that there are, each of one of `members`. */
  #ask(members: readonly SimulatedMember[], occasion: string): void {
    const { world, workload, operations } = this.#parts;
    const random = world.random.fork(occasion);
    for (const input of workload.finalReads?.() ?? []) {
      this.#active++;
      this.asked++;
      operations.run(
        operations.recorder.newProcess(),
        input,
        targetAmong(members, random),
        random,
        () => this.#active--,
      );
    }
  }

  #client(number: number, isRemote: boolean): ClientState {
    const random = this.#parts.world.random.fork(`client ${number}`);
    const idle = [this.#parts.operations.recorder.newProcess()];
    return {
      random,
      bursts: random.fork("bursts"),
      remote: isRemote ? this.#remote(number, random) : null,
      idle,
    };
  }

  #remote(number: number, random: SeededRandom): Target {
    const remote = this.connect(clientHostOf(number), random);
    if (random.chance(1, 2)) return targetOf(remote);
    const cluster = new SessionClient(remote, random.fork("sessions"));
    return { cluster, member: null, patienceMs: sessionPatienceMs };
  }

  #work(): void {
    this.#limit = this.planned;
    for (const client of this.#clients) {
      this.#active++;
      this.#later(client, 1);
    }
  }

  /** After a pause, `client` asks for so many operations at once. It pauses for each of them, so that bursts meet as many faults as single calls. */
  #later(client: ClientState, wanted: number): void {
    const meanMs = wanted * (this.#healed === null ? pauseMs.underFaults : pauseMs.afterwards);
    this.#scheduler.setTimer(client.random.exponential(meanMs), () => {
      if (this.started >= this.#limit) {
        this.#active--;
        return;
      }
      // Where no node is up, operations would be used up in no time, and show nothing.
      if (!this.#parts.fleet.members.some(({ isStarted }) => isStarted))
        return this.#later(client, 1);
      // Bursts that pile up behind an election would make a history too tangled to judge.
      const room = Math.max(1, this.#parts.plan.maxBurst - this.#open);
      this.#burst(client, Math.min(wanted, room, this.#limit - this.started));
    });
  }

  /** All in one turn, and of one member. After a failure the client goes on singly, and leaves operations for better times. */
  #burst(client: ClientState, count: number): void {
    const { workload, plan, operations, onOperation } = this.#parts;
    let left = count;
    let hasFailed = false;
    let target = this.#healed === null ? client.remote : null;
    const ended = (): void => {
      this.#open--;
      if (--left === 0)
        this.#later(client, hasFailed ? 1 : client.bursts.between(1, plan.maxBurst));
    };
    this.#open += count;
    onOperation(this.started + count);
    for (let made = 0; made < count; made++) {
      const number = ++this.started;
      const random = client.random.fork(`operation ${number}`);
      const input = workload.next({ random, number });
      if (!isKept(plan.keep.operations, number)) {
        this.leftOut++;
        ended();
        continue;
      }
      target ??= targetAmong(this.#healed ?? this.#serving(random), random);
      operations.run(
        client.idle.pop() ?? operations.recorder.newProcess(),
        input,
        target,
        random,
        ({ process, outcome }) => {
          client.idle.push(process);
          hasFailed ||= outcome === "failed" || outcome === "unknown";
          ended();
        },
      );
    }
  }

  /** Mostly those who are members as far as they know themselves; now and then whoever lives; and those who all believe that they lead. */
  #serving(random: SeededRandom): readonly SimulatedMember[] {
    const alive = this.#parts.fleet.members.filter(({ node }) => node !== null);
    const serving = alive.filter(({ id, node }) => {
      const status = node?.status();
      return (
        status !== undefined &&
        status.role !== "stopped" &&
        status.members.some((member) => member.id === id)
      );
    });
    // One of them is mistaken, and must not be believed.
    const leading = serving.filter(({ node }) => node?.isLeader === true);
    if (leading.length > 1 && random.chance(2, 3)) return leading;
    return serving.length === 0 || random.chance(1, 20) ? alive : serving;
  }
}

/** The machine of one of the plan's remote clients, counted from 1. */
export const clientHostOf = (number: number): string => `c${number}`;

/** Asks over the network. */
export const targetOf = (cluster: Client): Target => ({ cluster, member: null, patienceMs });

/** Asks one of `members` in its own process; null if there is none, or if it is dead. */
export function targetAmong(
  members: readonly SimulatedMember[],
  random: SeededRandom,
): Target | null {
  const member = members.length === 0 ? null : random.pick(members);
  return member === null || member.node === null
    ? null
    : { cluster: member.node, member, patienceMs };
}
