import { createSimulation, type DiskImage, type World } from "@octopii/testing";
import { expect } from "vitest";
import {
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeOptions,
  type StateMachine,
} from "../../src/index.js";
import { bytes, createIdentity, createTestNode, text } from "./cluster.js";

/** Simulated nodes that can be crashed, tampered with and restarted by ID. */
export class RestartableCluster {
  readonly world: World;
  /** The running nodes. */
  readonly nodes: Map<number, Node> = new Map();
  /** The warnings and errors of all nodes, as `ID LEVEL MESSAGE`. */
  readonly logs: string[] = [];
  /** Creates the state machine for each start of a node. */
  createMachine: (id: number) => StateMachine = () => keyValueStore();
  readonly #options: Partial<NodeOptions>;
  readonly #ownOptions = new Map<number, Partial<NodeOptions>>();
  readonly #keys: string[] = [];

  constructor(seed: number, options: Partial<NodeOptions> = {}) {
    this.world = createSimulation({ seed, transport: { idleTimeoutMs: 1_000 } });
    this.#options = options;
  }

  node(id: number): Node {
    return this.nodes.get(id) ?? expect.fail(`node ${id} is not running`);
  }

  /** Creates a node without starting it. `options` also apply to its later restarts. */
  create(id: number, options: Partial<NodeOptions> = this.#ownOptions.get(id) ?? {}): Node {
    const process = this.#ownOptions.has(id)
      ? this.world.process(`n${id}`).restart()
      : this.world.process(`n${id}`, createIdentity(id));
    this.#ownOptions.set(id, options);
    const noop = (): void => undefined;
    const log = (level: string) => (_: unknown, message: string) =>
      void this.logs.push(`${id} ${level} ${message}`);
    const logger = { trace: noop, debug: noop, info: noop, warn: log("warn"), error: log("error") };
    const all = { ...this.#options, ...options };
    const node = createTestNode(process, id, this.createMachine(id), [], all, { logger });
    this.nodes.set(id, node);
    return node;
  }

  async start(...ids: number[]): Promise<void> {
    await this.world.runUntilSettled(Promise.all(ids.map((id) => this.create(id).start())));
  }

  /** Starts a new node that joins through node 1, and makes it a voter. */
  async join(id: number): Promise<void> {
    const node = this.create(id, { join: "n1:7000", members: [{ id, address: `n${id}:7000` }] });
    await this.world.runUntilSettled(node.start());
    await this.world.runUntil(() => node.membership().some((member) => member.id === id));
    await this.world.runUntilSettled((await this.leader()).promote(id));
  }

  crash(...ids: number[]): void {
    for (const id of ids) {
      this.world.process(`n${id}`).crash();
      this.nodes.delete(id);
    }
  }

  wipe(...ids: number[]): void {
    this.crash(...ids);
    for (const id of ids) this.tamper(id, (image) => image.clear());
  }

  image(id: number): DiskImage {
    return this.world.process(`n${id}`).disk.durableImage();
  }

  /** Changes the files of a stopped node. */
  tamper(id: number, change: (image: Map<string, Uint8Array>) => void): void {
    const image = new Map(this.image(id));
    change(image);
    this.world.process(`n${id}`).disk.restore(image);
  }

  async leader(): Promise<Node> {
    const find = (): Node | undefined => [...this.nodes.values()].find((node) => node.isLeader);
    await this.world.runUntil(() => find() !== undefined);
    return find() as Node;
  }

  /** Commits `count` new keys. */
  async write(count: number): Promise<void> {
    const { put } = keyValueClient(await this.leader());
    for (let i = 0; i < count; i++) {
      const key = `key ${this.#keys.length}`;
      await this.world.runUntilSettled(put(key, bytes(key)));
      this.#keys.push(key);
    }
  }

  /** Expects a node to return every acknowledged write. */
  async expectAllWrites(id: number): Promise<void> {
    const { get } = keyValueClient(this.node(id));
    const values = await this.world.runUntilSettled(Promise.all(this.#keys.map((key) => get(key))));
    expect(values.map(text)).toEqual(this.#keys);
  }

  /** Expects no node to become the leader within `durationMs`. */
  async expectNoLeader(durationMs = 2_000): Promise<void> {
    for (let elapsed = 0; elapsed < durationMs; elapsed += 100) {
      await this.world.runFor(100);
      expect([...this.nodes.values()].filter((node) => node.isLeader).length).toBe(0);
    }
  }
}
