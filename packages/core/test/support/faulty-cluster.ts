import { createSimulation, type SimulatedProcess, type World } from "@octopii/testing";
import {
  type KeyValueStore,
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeOptions,
} from "../../src/index.js";
import { bytes, createIdentity, createTestNode, text } from "./cluster.js";

interface Member {
  process: SimulatedProcess;
  node: Node;
  store: KeyValueStore;
  isUp: boolean;
}

/** The simulated network and transport settings. */
export type NetworkSettings = Pick<Parameters<typeof createSimulation>[0], "network" | "transport">;

/** The timeout of one write attempt, including elections, in simulated time. */
const attemptTimeoutMs = 2_000;

/** How often nodes stopped by a disk error are restarted, in simulated time. */
const restartIntervalMs = 20;

/** A cluster of any size whose nodes can crash and restart. Records every acknowledged write. */
export class FaultyCluster {
  /** How many times a disk error has stopped a node. */
  diskFailureStops = 0;
  readonly world: World;
  readonly acknowledged: Map<string, string> = new Map();
  readonly #overrides: Partial<NodeOptions>;
  readonly #members = new Map<number, Member>();
  #diskErrorRate = 0;
  #isRestartScheduled = false;

  private constructor(
    seed: number,
    size: number,
    overrides: Partial<NodeOptions>,
    { network = {}, transport }: NetworkSettings,
  ) {
    this.world = createSimulation({
      seed,
      network,
      transport: { idleTimeoutMs: 1_000, ...transport },
    });
    const members = Array.from({ length: size }, (_, i) => ({
      id: i + 1,
      address: `n${i + 1}:7000`,
    }));
    this.#overrides = { members, ...overrides };
  }

  /** Bootstraps nodes 1 to `size` and waits for a leader. */
  static async open(
    seed: number,
    size: number,
    overrides: Partial<NodeOptions> = {},
    networkSettings: NetworkSettings = {},
  ): Promise<FaultyCluster> {
    const cluster = new FaultyCluster(seed, size, overrides, networkSettings);
    const started = Array.from({ length: size }, (_, i) =>
      cluster.#startNode(i + 1, cluster.world.process(`n${i + 1}`, createIdentity(i + 1)), {}),
    );
    await cluster.run(Promise.all(started));
    await cluster.leader();
    return cluster;
  }

  run<Value>(promise: Promise<Value>): Promise<Value> {
    return this.world.runUntilSettled(promise);
  }

  /** The nodes that are running. */
  get nodes(): Node[] {
    return [...this.#members.values()].filter(({ isUp }) => isUp).map(({ node }) => node);
  }

  node(id: number): Node {
    return this.#member(id).node;
  }

  /** Returns the contents of a member's local store. */
  contents(id: number): ReadonlyMap<string, string> {
    return new Map(
      this.#member(id)
        .store.entries()
        .map(([key, value]) => [key, text(value) ?? ""]),
    );
  }

  /** Waits for a leader that all running nodes follow. */
  async leader(): Promise<Node> {
    const leading = (): Node | undefined =>
      this.nodes.find(
        ({ id }) =>
          this.nodes.every((node) => node.status().leaderId === id) &&
          this.node(id).status().role === "leader",
      );
    await this.world.runUntil(() => leading() !== undefined);
    return leading() as Node;
  }

  /**
   * Writes `count` new keys sequentially, rotating through the members, and retries each write
   * until it is acknowledged.
   */
  async write(
    count: number,
    value: (key: string) => string = (key) => `value of ${key}`,
  ): Promise<void> {
    for (let i = 0; i < count; i++)
      await this.run(this.#put(`key ${this.acknowledged.size}`, value));
  }

  /** Like {@link write}, but concurrently. */
  async writeConcurrently(
    count: number,
    value: (key: string) => string = (key) => `value of ${key}`,
  ): Promise<void> {
    const first = this.acknowledged.size;
    await this.run(
      Promise.all(Array.from({ length: count }, (_, i) => this.#put(`key ${first + i}`, value))),
    );
  }

  async #put(key: string, makeValue: (key: string) => string): Promise<void> {
    const value = makeValue(key);
    for (let attempt = 0; !(await this.#attempt(key, value, attempt)); attempt++)
      await this.#sleep(10);
    this.acknowledged.set(key, value);
  }

  /**
   * Tries one write and returns whether it succeeded. The write is idempotent, so it can be
   * retried.
   */
  async #attempt(key: string, value: string, attempt: number): Promise<boolean> {
    const members = this.#activeMembers;
    const node = members[(this.acknowledged.size + attempt) % members.length];
    if (node === undefined) return false;
    const call = keyValueClient(node).put(key, bytes(value), { timeoutMs: attemptTimeoutMs });
    const isDone = call.then(
      () => true,
      () => false,
    );
    // A crashed node neither responds nor fires its timers, so time out here as well.
    return Promise.race([isDone, this.#sleep(attemptTimeoutMs + 10).then(() => false)]);
  }

  #sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) => this.world.scheduler().setTimer(milliseconds, resolve));
  }

  /** The running nodes that consider themselves members. */
  get #activeMembers(): Node[] {
    return this.nodes.filter((node) => node.membership().some(({ id }) => id === node.id));
  }

  /** Simulates a simultaneous power failure on these nodes. */
  crash(...ids: readonly number[]): void {
    for (const id of ids) {
      const member = this.#member(id);
      member.process.crash();
      member.isUp = false;
    }
  }

  /** Restarts crashed nodes from their disks. */
  async restart(...ids: readonly number[]): Promise<void> {
    await this.run(
      Promise.all(ids.map((id) => this.#startNode(id, this.#member(id).process.restart(), {}))),
    );
  }

  /** Starts a joining node with an empty disk, and returns its address. */
  async join(id: number): Promise<string> {
    const address = `n${id}:7000`;
    await this.run(
      this.#startNode(id, this.world.process(`n${id}`, createIdentity(id)), {
        join: true,
        members: [{ id, address }],
      }),
    );
    return address;
  }

  /**
   * Makes the fraction `rate` of all disk operations fail on every member, except during startup. A
   * node that stops as a result is alternately crashed or killed, then restarted. A rate of 0 ends
   * the faults.
   */
  failDisks(rate: number): void {
    this.#diskErrorRate = rate;
    for (const member of this.#members.values()) this.#failDisk(member);
    if (!this.#isRestartScheduled) this.#scheduleRestarts();
    this.#isRestartScheduled = true;
  }

  #failDisk({ process }: Member): void {
    const rate = this.#diskErrorRate;
    const random = process.random.fork("disk errors");
    process.disk.faults.hook =
      rate === 0 ? null : () => (random.chance(Math.round(rate * 1_000), 1_000) ? "EIO" : null);
  }

  #scheduleRestarts(): void {
    this.world.scheduler().setTimer(restartIntervalMs, () => {
      for (const [id, member] of this.#members) {
        if (!member.isUp || member.node.status().role !== "stopped") continue;
        this.diskFailureStops++;
        if (this.diskFailureStops % 2 === 0) member.process.kill();
        else member.process.crash();
        member.isUp = false;
        void this.#startNode(id, member.process.restart(), {});
      }
      this.#scheduleRestarts();
    });
  }

  /**
   * Waits until every running member has applied all acknowledged writes, using a linearizable
   * read.
   */
  async waitForApplied(): Promise<void> {
    await this.leader();
    const read = async (node: Node): Promise<boolean> => {
      try {
        await keyValueClient(node).get("any", { timeoutMs: 60_000 });
        return true;
      } catch (error) {
        // A disk operation that began before the faults ended can still stop its node.
        if (this.#isRestartScheduled && node.status().role === "stopped") return false;
        throw error;
      }
    };
    if ((await this.run(Promise.all(this.nodes.map(read)))).includes(false))
      await this.waitForApplied();
  }

  async #startNode(
    id: number,
    process: SimulatedProcess,
    own: Partial<NodeOptions>,
  ): Promise<void> {
    const store = keyValueStore();
    const node = createTestNode(process, id, store, [], { ...this.#overrides, ...own });
    const member = { process, node, store, isUp: true };
    this.#members.set(id, member);
    process.disk.faults.hook = null;
    await node.start();
    this.#failDisk(member);
  }

  #member(id: number): Member {
    const member = this.#members.get(id);
    if (member === undefined) throw new Error(`There is no member ${id}.`);
    return member;
  }
}
