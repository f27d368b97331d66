import { hideRaftLimits } from "@octopii/common";
import type { Logger } from "@octopii/interfaces";
import { createManualTime, createRandom, type ManualTime } from "@octopii/testing";
import {
  createMemoryLogStorage,
  createMemoryNetwork,
  createMemorySnapshotStorage,
  type MemoryNetwork,
} from "../../src/conformance/index.ts";
import type { MemoryLogStorage } from "../../src/conformance/memory/memory-log-storage.ts";
import type { MemorySnapshotStorage } from "../../src/conformance/memory/memory-snapshot-storage.ts";
import {
  type Configuration,
  emptyConfiguration,
  type Message,
  openRaftNode,
  type PeerNetwork,
  type RaftNode,
  type RaftNodeEvent,
  type RaftNodeIdentity,
} from "../../src/index.ts";
import type { ResolvedDependencies } from "../../src/node/node-dependencies.ts";
import type { RaftNodeConfig } from "../../src/node/node-options.ts";
import {
  createMemoryKeyValue,
  encodeKeyValueCommand,
  type MemoryKeyValue,
} from "./memory-key-value.ts";

type Dependencies = ResolvedDependencies<string | null>;

/** Returns replacements for some of a member's dependencies. */
export type OverrideDependencies = (dependencies: Dependencies) => Partial<Dependencies>;

/** Waits until all pending microtasks have run. */
export const drain = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export const withVoters = (...voters: number[]): Configuration => ({
  ...emptyConfiguration,
  voters,
});

/** Encodes a command that sets a key. */
export const set = (key: string, value = key): Uint8Array => encodeKeyValueCommand({ key, value });

/** Resolves with the value or the error of `call`, so that a rejection is never unhandled. */
export const catchError = <Value>(call: Promise<Value>): Promise<unknown> =>
  call.catch((error: unknown) => error);

/** A recorded log message. */
export interface LogLine {
  readonly fields: Readonly<Record<string, unknown>>;
  readonly message: string;
}

/** Creates a logger that records warnings and errors. */
export function createRecordingLogger(): {
  readonly logger: Logger;
  readonly warnings: LogLine[];
  readonly errors: LogLine[];
} {
  const quiet = (): void => undefined;
  const warnings: LogLine[] = [];
  const errors: LogLine[] = [];
  const warn: Logger["warn"] = (fields, message) => void warnings.push({ fields, message });
  const error: Logger["error"] = (fields, message) => void errors.push({ fields, message });
  return { logger: { trace: quiet, debug: quiet, info: quiet, warn, error }, warnings, errors };
}

/** One member of a test group: its node and its storage. */
export class Member {
  readonly id: number;
  readonly time: ManualTime;
  readonly events: RaftNodeEvent[] = [];
  /** The batches passed to the network, oldest first. */
  readonly sent: { to: number; messages: readonly Message[] }[] = [];
  log: MemoryLogStorage;
  snapshots: MemorySnapshotStorage = createMemorySnapshotStorage();
  machine: MemoryKeyValue = createMemoryKeyValue();
  /** Outgoing messages for which this returns false are dropped. */
  sendFilter: (message: Message) => boolean = () => true;
  identity: Partial<RaftNodeIdentity> = {};
  readonly #hub: MemoryNetwork;
  readonly #group: number;
  #node: RaftNode<string | null> | null = null;
  #starts = 0;

  constructor(id: number, time: ManualTime, hub: MemoryNetwork, writeMs: number, group: number) {
    this.id = id;
    this.#group = group;
    this.time = time;
    this.#hub = hub;
    this.log = createMemoryLogStorage(writeMs === 0 ? {} : { scheduler: time.scheduler, writeMs });
  }

  get node(): RaftNode<string | null> {
    if (this.#node === null) throw new Error(`node ${this.id} is not open`);
    return this.#node;
  }

  get isOpen(): boolean {
    return this.#node !== null;
  }

  get isLeader(): boolean {
    return (
      this.#node !== null && this.#node.stoppedBy === null && this.#node.status().role === "leader"
    );
  }

  async open(
    initialConfiguration: Configuration,
    options: Partial<RaftNodeConfig>,
    change: OverrideDependencies,
  ): Promise<void> {
    if (this.#node !== null) this.machine = createMemoryKeyValue();
    const dependencies: Dependencies = {
      storage: this.log,
      snapshots: this.snapshots,
      network: this.#network(),
      stateMachine: this.machine,
      clock: this.time.clock,
      scheduler: this.time.scheduler,
      random: createRandom(`node ${this.id}, start ${++this.#starts}`),
    };
    const all = { ...dependencies, ...change(dependencies) };
    // With `resume`, the node takes only the snapshots that a test asks for. A test of the first
    // snapshot gives its state machine a `reset`.
    if (all.stateMachine.reset === undefined) all.stateMachine.resume ??= () => null;
    this.#node = await openRaftNode(
      { id: this.id, group: this.#group, initialConfiguration, ...this.identity },
      all,
      hideRaftLimits(options),
      (event) => this.events.push(event),
    );
  }

  /** Simulates a process crash, which loses everything that is not on stable storage. */
  async crash(): Promise<void> {
    const { node } = this;
    this.log = this.log.crash();
    this.snapshots = this.snapshots.crash();
    this.machine = createMemoryKeyValue();
    this.#node = null;
    // Do not wait for close: the writes it starts on the crashed storage never complete.
    void node.close({ timeoutMs: 1 });
    await drain();
  }

  /** Simulates the loss of the disk. */
  wipeDisk(): void {
    this.log = createMemoryLogStorage();
    this.snapshots = createMemorySnapshotStorage();
  }

  count(type: RaftNodeEvent["type"]): number {
    return this.events.filter((event) => event.type === type).length;
  }

  #network(): PeerNetwork {
    const network = this.#hub.connect(this.id);
    return {
      attach: (group, receiver) => network.attach(group, receiver),
      sendSnapshot: (...args) => network.sendSnapshot(...args),
      send: (to, messages) => {
        this.sent.push({ to, messages });
        const passing = messages.filter((message) => this.sendFilter(message));
        if (passing.length > 0) network.send(to, passing);
      },
    };
  }
}

/** A peer that records what it receives and sends what the test specifies. */
export class FakePeer {
  readonly id: number;
  readonly received: Message[] = [];
  readonly #network: PeerNetwork;

  constructor(id: number, hub: MemoryNetwork) {
    this.id = id;
    this.#network = hub.connect(id);
    this.#network.attach(0, {
      receive: (_from, messages) => void this.received.push(...messages),
      receiveSnapshot: async (_from, message) => void this.received.push(message),
      unreachable: () => undefined,
    });
  }

  send(...messages: Message[]): void {
    this.#network.send(messages[0]?.to ?? 0, messages);
  }

  /** Returns the received messages of one type. */
  getReceived<Type extends Message["type"]>(type: Type): Extract<Message, { type: Type }>[] {
    return this.received.flatMap((message) =>
      message.type === type ? [message as Extract<Message, { type: Type }>] : [],
    );
  }
}

/** Options of a {@link Group}. */
export interface GroupOptions {
  /** The initial members, all of them voters. Default: 1, 2 and 3. */
  readonly voters?: readonly number[];
  readonly options?: Partial<RaftNodeConfig>;
  /** The duration of a write. Default: 0, which makes writes durable immediately. */
  readonly writeMs?: number;
  /** The id of the Raft group. Default 0. */
  readonly group?: number;
  /** Returns further fields of the identity, on each start of a member. */
  readonly identity?: () => Partial<RaftNodeIdentity>;
  /** Overrides dependencies for each member. */
  readonly dependencies?: (id: number, dependencies: Dependencies) => Partial<Dependencies>;
}

/**
 * A group of complete nodes in one process, in simulated time. A tick is 10 ms, and the election
 * timeout is 100 to 200 ms.
 */
export class Group {
  readonly time: ManualTime = createManualTime();
  readonly hub: MemoryNetwork = createMemoryNetwork({ scheduler: this.time.scheduler });
  readonly members = new Map<number, Member>();
  readonly #setup: GroupOptions;
  readonly #initialConfiguration: Configuration;

  constructor(setup: GroupOptions) {
    this.#setup = setup;
    this.#initialConfiguration = withVoters(...(setup.voters ?? [1, 2, 3]));
  }

  static async open(setup: GroupOptions = {}): Promise<Group> {
    const group = new Group(setup);
    for (const id of group.#initialConfiguration.voters) await group.start(id);
    return group;
  }

  member(id: number): Member {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`there is no member ${id}`);
    return member;
  }

  /**
   * Starts or restarts a node. A node that is not an initial member gets an empty configuration.
   */
  async start(
    id: number,
    options: Partial<RaftNodeConfig> = {},
    dependencies: OverrideDependencies = () => ({}),
  ): Promise<Member> {
    const member =
      this.members.get(id) ??
      new Member(id, this.time, this.hub, this.#setup.writeMs ?? 0, this.#setup.group ?? 0);
    this.members.set(id, member);
    member.identity = this.#setup.identity?.() ?? {};
    const configuration = this.#initialConfiguration.voters.includes(id)
      ? this.#initialConfiguration
      : emptyConfiguration;
    const change: OverrideDependencies = (all) => ({
      ...this.#setup.dependencies?.(id, all),
      ...dependencies(all),
    });
    await member.open(
      configuration,
      { tickMs: 10, requestTimeoutMs: 1_000, ...this.#setup.options, ...options },
      change,
    );
    return member;
  }

  /** Advances simulated time, running microtasks after each millisecond. */
  async advance(milliseconds: number): Promise<void> {
    for (let passed = 0; passed < milliseconds; passed++) {
      this.time.advance(1);
      await drain();
    }
  }

  /** Advances time until `condition` holds. */
  async until(condition: () => boolean, withinMs = 2_000): Promise<void> {
    for (let passed = 0; passed < withinMs && !condition(); passed++) await this.advance(1);
    if (condition()) return;
    throw new Error(`condition not met within ${withinMs} ms: ${condition}`);
  }

  /** Advances time until `call` settles, and returns it. */
  async waitFor<Value>(call: Promise<Value>, withinMs = 2_000): Promise<Value> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    call.then(settle, settle);
    await this.until(() => isSettled, withinMs);
    return call;
  }

  /** Elects member `id` and waits until it has applied the first entry of its term. */
  async elect(id = 1): Promise<Member> {
    const member = this.member(id);
    await this.until(() => {
      // While a leader holds its lease, only a transfer can move leadership.
      const other = [...this.members.values()].find((one) => one !== member && one.isLeader);
      if (!member.isLeader && this.time.clock.now() % 20 === 0)
        void catchError(
          other?.node.transferLeadership(id) ?? Promise.resolve(member.node.campaign()),
        );
      return (
        member.isLeader && member.node.status().appliedIndex === member.node.status().lastIndex
      );
    });
    await this.until(() =>
      [...this.members.values()].every(
        (one) => this.isDown(one) || one.node.stoppedBy !== null || one.node.leaderId === id,
      ),
    );
    return member;
  }

  /** Proposes `count` commands at once and waits for all of them. */
  async write(member: Member, count: number, prefix = "key"): Promise<void> {
    await this.waitFor(
      Promise.all(
        Array.from({ length: count }, (_, at) => member.node.propose(set(`${prefix} ${at}`))),
      ),
    );
  }

  /** Closes all running members. Throws if any timer remains. */
  async close(): Promise<void> {
    const open = [...this.members.values()].filter((member) => !this.isDown(member));
    const closing = Promise.all(open.map((member) => member.node.close()));
    await this.waitFor(closing);
    await this.advance(20);
    if (this.time.pending > 0)
      throw new Error(`${this.time.pending} timers or turns are still pending after close`);
  }

  /** Returns whether the member has crashed and not restarted. */
  isDown(member: Member): boolean {
    return !member.isOpen;
  }
}
