import { noopLogger } from "@octopii/common";
import { type Client, createClient, type NodeEvent } from "@octopii/core";
import type { Scheduler } from "@octopii/interfaces";
import type { SeededRandom, SimulatedProcess } from "@octopii/testing";
import { isKept } from "../plan/plan.ts";
import type { SimulatedService } from "../service/service.ts";
import type { RunContext } from "./fleet.ts";
import type { Operations, Target } from "./operations.ts";
import { type Endpoint, isEndpoint } from "./service-host.ts";
import { SessionClient, sessionTimeoutMs } from "./session-client.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import { WorkerProcesses } from "./worker-processes.ts";

/**
 * How long a client waits for an operation before its outcome counts as unknown. Longer than any
 * call may take on a running node.
 */
const operationTimeoutMs = 2_500;
/** The same limit for session clients, which retry for longer. */
const sessionOperationTimeoutMs = sessionTimeoutMs + 1_000;
/** Request timeout of a remote client. Shorter than `operationTimeoutMs`. */
const remoteTimeoutMs = 1_000;
/** Mean pause between two operations of a client, during and after the fault phase. */
const pauseMs = { underFaults: 16, afterwards: 1 };
/** Keeps a pause shorter than the time for which a run waits for its clients to stop. */
const maxPauseMs = 4_000;

/** The dependencies of {@link Clients}. */
export interface ClientDependencies extends RunContext {
  readonly service: SimulatedService;
  readonly operations: Operations;
  /** Called before the planned operations up to `number` start. */
  beforeOperation(number: number): void;
}

/** One client's random streams and, for a remote client, its connection. */
interface ClientState {
  readonly random: SeededRandom;
  readonly bursts: SeededRandom;
  readonly remote: Target | null;
  /** Idle process IDs. In a history, each process has at most one operation in flight. */
  readonly idle: number[];
}

/** Runs the workload, either directly on a running member or over the network. */
export class Clients {
  started = 0;
  /** Started operations that `plan.keep` omits. They only consume a number. */
  omitted = 0;
  /** Operations beyond the plan, such as probes. Shrinking cannot omit them. */
  unplanned = 0;
  readonly #deps: ClientDependencies;
  readonly #scheduler: Scheduler;
  readonly #remotes: (Client | Endpoint)[] = [];
  readonly #workers: WorkerProcesses;
  readonly #clients: ClientState[] = [];
  /**
   * The members to call in-process after the fault phase. Remote clients are not used then: they
   * know only the initial members, which may all have been removed.
   */
  #healed: readonly SimulatedMember[] | null = null;
  #active = 0;
  /** Planned operations in flight. */
  #open = 0;
  /** The newest leader until its first commit, otherwise 0. */
  #newLeader = 0;
  #limit = 0;
  /** The mean pause during the fault phase. */
  #pauseMs = 0;

  constructor(deps: ClientDependencies) {
    this.#deps = deps;
    this.#scheduler = deps.world.scheduler();
    this.#workers = new WorkerProcesses(deps, (process, random) =>
      this.#connectFrom(process, random),
    );
  }

  /**
   * Starts the clients, which share the planned operations.
   * @param minDurationMs - Slows the clients, so that their operations last about this long.
   */
  start(minDurationMs = 0): void {
    const { clients, remoteClients, operations } = this.#deps.plan;
    this.#pauseMs = Math.max(pauseMs.underFaults, (minDurationMs * clients) / operations);
    for (let number = 1; number <= clients; number++)
      this.#clients.push(this.#client(number, this.canConnect && number <= remoteClients));
    const { source } = this.#deps.service;
    if (typeof source !== "function") this.#workers.start(source.workerProcesses ?? 0);
    this.#startClients();
  }

  /** Runs the operations that were left when the fault phase ended. */
  finish(members: readonly SimulatedMember[]): void {
    this.#healed = members;
    if (this.started < this.planned) this.#startClients();
  }

  get planned(): number {
    return this.#deps.plan.operations;
  }

  /** Starts no further operations. Operations in flight finish. */
  stop(): void {
    this.#limit = this.started;
    this.#workers.stop();
  }

  get isDone(): boolean {
    return this.#active === 0;
  }

  /**
   * When a new leader first commits, reads from every node that still believes it is the leader.
   * This window for stale reads is too short to hit by chance.
   */
  observe(id: number, event: NodeEvent): void {
    if (event.type === "role" && event.role === "leader") this.#newLeader = id;
    if (event.type !== "commit" || id !== this.#newLeader) return;
    this.#newLeader = 0;
    // If leaders change faster than these reads finish, the clients would never become idle.
    if (this.started >= this.#limit && !this.isDone) return;
    const deposed = this.#deps.fleet.members.filter(
      (member) => member.id !== id && member.node?.isLeader === true,
    );
    if (deposed.length > 0)
      this.#scheduler.nextTurn(() => this.#readAll(deposed, `deposed by ${id} at ${event.index}`));
  }

  /** Closes the remote clients. */
  async close(): Promise<void> {
    await Promise.all([...this.#remotes, this.#workers].map((remote) => remote.close()));
  }

  /** Whether the service has remote clients, and nodes that forward calls to the leader. */
  get canConnect(): boolean {
    const { source } = this.#deps.service;
    return typeof source === "function" || source.connect !== undefined;
  }

  /**
   * Picks one of `members` to call in-process. If nodes do not forward calls, it usually picks the
   * leader that this member names instead. Returns null if there is no member or it is down.
   */
  pickTarget(members: readonly SimulatedMember[], random: SeededRandom): Target | null {
    if (members.length === 0) return null;
    let member = random.pick(members);
    if (!this.canConnect && random.chance(4, 5))
      member = this.#deps.fleet.find(member.node?.status().leaderId ?? 0) ?? member;
    if (member.service === null) return null;
    return { cluster: member.service, member, timeoutMs: operationTimeoutMs };
  }

  /** Creates a client on its own machine, with the addresses of all members. */
  connect(name: string, random: SeededRandom): Client | Endpoint {
    const process = this.#deps.world.process(name, {
      identity: { name, cluster: "simulated", nodeId: null, role: "read-write" },
    });
    const remote = this.#connectFrom(process, random);
    this.#remotes.push(remote);
    return remote;
  }

  #connectFrom(process: SimulatedProcess, random: SeededRandom): Client | Endpoint {
    const addresses = random.shuffle(this.#deps.fleet.members.map(({ address }) => address));
    const { transport, clock, scheduler } = process;
    const timing = { requestTimeoutMs: remoteTimeoutMs, connectTimeoutMs: 500 };
    const { source } = this.#deps.service;
    const connect = typeof source === "function" ? createClient : source.connect;
    if (connect === undefined) throw new Error("the service has no remote clients");
    return connect(
      { addresses, ...timing },
      { transport, clock, scheduler, random: process.random, logger: noopLogger },
    );
  }

  /** Runs each of the workload's final reads on a random one of `members`. */
  #readAll(members: readonly SimulatedMember[], streamName: string): void {
    const { world, service, operations } = this.#deps;
    const random = world.random.fork(streamName);
    for (const input of service.workload.finalReads?.() ?? []) {
      this.#active++;
      this.unplanned++;
      operations.run(
        operations.recorder.newProcess(),
        input,
        this.pickTarget(members, random),
        random,
        () => this.#active--,
      );
    }
  }

  #client(number: number, isRemote: boolean): ClientState {
    const random = this.#deps.world.random.fork(`client ${number}`);
    const idle = [this.#deps.operations.recorder.newProcess()];
    return {
      random,
      bursts: random.fork("bursts"),
      remote: isRemote ? this.#remote(number, random) : null,
      idle,
    };
  }

  #remote(number: number, random: SeededRandom): Target {
    const remote = this.connect(getClientHost(number), random);
    if (isEndpoint(remote) || random.chance(1, 2)) return createRemoteTarget(remote);
    const cluster = new SessionClient(remote, random.fork("sessions"));
    return { cluster, member: null, timeoutMs: sessionOperationTimeoutMs };
  }

  #startClients(): void {
    this.#limit = this.planned;
    for (const client of this.#clients) {
      this.#active++;
      this.#scheduleBurst(client, 1);
    }
  }

  /**
   * Schedules a burst of up to `wanted` operations. The pause grows with the burst size, so that
   * bursts see as many faults per operation as single calls do.
   */
  #scheduleBurst(client: ClientState, wanted: number): void {
    const meanMs = wanted * (this.#healed === null ? this.#pauseMs : pauseMs.afterwards);
    this.#scheduler.setTimer(Math.min(client.random.exponential(meanMs), maxPauseMs), () => {
      if (this.started >= this.#limit) {
        this.#active--;
        return;
      }
      // With no node running, operations would fail immediately and test nothing. So would they
      // without a leader, on nodes that do not forward calls.
      const mayServe = ({ isStarted, node }: SimulatedMember): boolean =>
        isStarted && (this.canConnect || node?.isLeader === true);
      if (!this.#deps.fleet.members.some(mayServe)) return this.#scheduleBurst(client, 1);
      // Bursts that pile up during an election would make the history too expensive to check.
      const room = Math.max(1, this.#deps.plan.maxBurst - this.#open);
      this.#burst(client, Math.min(wanted, room, this.#limit - this.started));
    });
  }

  /**
   * Starts `count` operations at once on one target. After a failure the next burst has size 1,
   * which saves operations for when the cluster is available.
   */
  #burst(client: ClientState, count: number): void {
    const { service, plan, operations } = this.#deps;
    let left = count;
    let hasFailed = false;
    let target = this.#healed === null ? client.remote : null;
    const ended = (): void => {
      this.#open--;
      if (--left === 0)
        this.#scheduleBurst(client, hasFailed ? 1 : client.bursts.between(1, plan.maxBurst));
    };
    this.#open += count;
    this.#deps.beforeOperation(this.started + count);
    for (let made = 0; made < count; made++) {
      const number = ++this.started;
      const random = client.random.fork(`operation ${number}`);
      const input = service.workload.next({ random, number });
      if (!isKept(plan.keep.operations, number)) {
        this.omitted++;
        ended();
        continue;
      }
      target ??= this.pickTarget(this.#healed ?? this.#serving(random), random);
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

  /**
   * Returns the candidate targets: usually the nodes that consider themselves members, sometimes
   * all running nodes, and preferably the leaders if there are several.
   */
  #serving(random: SeededRandom): readonly SimulatedMember[] {
    const alive = this.#deps.fleet.members.filter(({ node }) => node !== null);
    const serving = alive.filter(({ id, node }) => {
      const status = node?.status();
      return (
        status !== undefined &&
        status.role !== "stopped" &&
        status.members.some((member) => member.id === id)
      );
    });
    // At least one of several leaders is deposed and could serve stale reads.
    const leading = serving.filter(({ node }) => node?.isLeader === true);
    if (leading.length > 1 && random.chance(2, 3)) return leading;
    return serving.length === 0 || random.chance(1, 20) ? alive : serving;
  }
}

/** Returns the host name of a remote client. Numbers start at 1. */
export const getClientHost = (number: number): string => `c${number}`;

/** Creates a target that is called over the network. */
export const createRemoteTarget = (cluster: Client | Endpoint): Target => ({
  cluster,
  member: null,
  timeoutMs: operationTimeoutMs,
});
