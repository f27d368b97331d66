import { createSimulation, type SimulatedProcess, type World } from "@octopii/testing";
import {
  type KeyValueStore,
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeOptions,
} from "../../src/index.js";
import { bytes, identityOf, nodeIn, text } from "./cluster.js";

interface Member {
  process: SimulatedProcess;
  node: Node;
  store: KeyValueStore;
  isUp: boolean;
}

/** What lies between the machines. */
export type Surroundings = Pick<Parameters<typeof createSimulation>[0], "network" | "transport">;

/**
 * How long one attempt of a write may take before it is made again, elections included; virtual
 * milliseconds.
 */
const patienceMs = 2_000;

/** How often somebody looks after nodes that their disks have stopped; virtual milliseconds. */
const attendMs = 20;

/**
 * A cluster of any size, whose machines crash and come back, and which knows every write that was
 * acknowledged.
 */
export class RestlessCluster {
  /** Nodes that their disks have stopped so far. */
  stopped = 0;
  readonly world: World;
  readonly acknowledged: Map<string, string> = new Map();
  readonly #tuning: Partial<NodeOptions>;
  readonly #members = new Map<number, Member>();
  #diskErrorRate = 0;
  #isAttended = false;

  private constructor(
    seed: number,
    size: number,
    tuning: Partial<NodeOptions>,
    { network = {}, transport }: Surroundings,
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
    this.#tuning = { members, ...tuning };
  }

  /** Founders 1 to `size`, of which one leads. */
  static async open(
    seed: number,
    size: number,
    tuning: Partial<NodeOptions> = {},
    surroundings: Surroundings = {},
  ): Promise<RestlessCluster> {
    const cluster = new RestlessCluster(seed, size, tuning, surroundings);
    const started = Array.from({ length: size }, (_, i) =>
      cluster.#begin(i + 1, cluster.world.process(`n${i + 1}`, identityOf(i + 1)), {}),
    );
    await cluster.run(Promise.all(started));
    await cluster.leader();
    return cluster;
  }

  run<Value>(promise: Promise<Value>): Promise<Value> {
    return this.world.runUntilSettled(promise);
  }

  /** The nodes whose machines run. */
  get nodes(): Node[] {
    return [...this.#members.values()].filter(({ isUp }) => isUp).map(({ node }) => node);
  }

  node(id: number): Node {
    return this.#member(id).node;
  }

  /** What a member's own copy holds. */
  contents(id: number): ReadonlyMap<string, string> {
    return new Map(
      this.#member(id)
        .store.entries()
        .map(([key, value]) => [key, text(value) ?? ""]),
    );
  }

  /** Waits for one that leads a majority, and is followed by all who run. */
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
   * Writes so many new keys, one after the other through the members in turn, each until it is
   * acknowledged.
   */
  async write(
    count: number,
    value: (key: string) => string = (key) => `value of ${key}`,
  ): Promise<void> {
    for (let i = 0; i < count; i++)
      await this.run(this.#put(`key ${this.acknowledged.size}`, value));
  }

  /** {@link write}, with all of them under way at once. */
  async writeAtOnce(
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
      await this.#pass(10);
    this.acknowledged.set(key, value);
  }

  /** The same value again does no harm, so its outcome is known in the end. */
  async #attempt(key: string, value: string, attempt: number): Promise<boolean> {
    const members = this.#serving;
    const node = members[(this.acknowledged.size + attempt) % members.length];
    if (node === undefined) return false;
    const call = keyValueClient(node).put(key, bytes(value), { timeoutMs: patienceMs });
    const isDone = call.then(
      () => true,
      () => false,
    );
    // What dies does not answer, and neither do its timers.
    return Promise.race([isDone, this.#pass(patienceMs + 10).then(() => false)]);
  }

  #pass(milliseconds: number): Promise<void> {
    return new Promise((resolve) => this.world.scheduler().setTimer(milliseconds, resolve));
  }

  /** Who runs and is a member, as far as it knows itself. */
  get #serving(): Node[] {
    return this.nodes.filter((node) => node.membership().some(({ id }) => id === node.id));
  }

  /** The power fails on all of these at the same moment. */
  crash(...ids: readonly number[]): void {
    for (const id of ids) {
      const member = this.#member(id);
      member.process.crash();
      member.isUp = false;
    }
  }

  /** Machines that were down start again, from their own disks. */
  async restart(...ids: readonly number[]): Promise<void> {
    await this.run(
      Promise.all(ids.map((id) => this.#begin(id, this.#member(id).process.restart(), {}))),
    );
  }

  /**
   * A machine that is no member yet, with an empty disk and a running node. @returns its address.
   */
  async join(id: number): Promise<string> {
    const address = `n${id}:7000`;
    await this.run(
      this.#begin(id, this.world.process(`n${id}`, identityOf(id)), {
        join: true,
        members: [{ id, address }],
      }),
    );
    return address;
  }

  /**
   * From now on this share of all disk operations fails, on every member and but for its starts.
   * Whoever is stopped by that loses power, or its process alone, and is started again. With 0, it
   * is over.
   */
  failDisks(rate: number): void {
    this.#diskErrorRate = rate;
    for (const member of this.#members.values()) this.#failDisk(member);
    if (!this.#isAttended) this.#attend();
    this.#isAttended = true;
  }

  #failDisk({ process }: Member): void {
    const rate = this.#diskErrorRate;
    const random = process.random.fork("disk errors");
    process.disk.faults.hook =
      rate === 0 ? null : () => (random.chance(Math.round(rate * 1_000), 1_000) ? "EIO" : null);
  }

  #attend(): void {
    this.world.scheduler().setTimer(attendMs, () => {
      for (const [id, member] of this.#members) {
        if (!member.isUp || member.node.status().role !== "stopped") continue;
        this.stopped++;
        if (this.stopped % 2 === 0) member.process.kill();
        else member.process.crash();
        member.isUp = false;
        void this.#begin(id, member.process.restart(), {});
      }
      this.#attend();
    });
  }

  /**
   * Waits until every member that runs has applied all that was acknowledged: a linearizable read
   * on each does that.
   */
  async settle(): Promise<void> {
    await this.leader();
    await this.run(
      Promise.all(this.nodes.map((node) => keyValueClient(node).get("any", { timeoutMs: 60_000 }))),
    );
  }

  async #begin(id: number, process: SimulatedProcess, own: Partial<NodeOptions>): Promise<void> {
    const store = keyValueStore();
    const node = nodeIn(process, id, store, [], { ...this.#tuning, ...own });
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
