import type { Transport } from "@octopii/interfaces";
import { createSimulation, type SimulatedProcess, type World } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node, type NodeOptions } from "../../src/index.js";
import { bytes, createIdentity, createTestNode } from "../support/cluster.js";

const electionTimeoutMs = 1_000;

beforeAll(() => prepareWalrus());

/** A cluster with the default timeouts, whose host names resolve through `dns`. */
class Cluster {
  readonly world: World;
  readonly nodes = new Map<number, Node>();
  readonly dns = new Map<string, string>();
  /** The close reasons of the connections that members dialed, except liveness connections. */
  readonly closes: string[] = [];
  readonly #ids: number[];
  readonly #kind: "tcp" | "dual";
  readonly #options: Partial<NodeOptions>;

  constructor(seed: number, kind: "tcp" | "dual", size = 3, options: Partial<NodeOptions> = {}) {
    this.world = createSimulation({ seed });
    this.#ids = Array.from({ length: size }, (_, at) => at + 1);
    this.#kind = kind;
    this.#options = options;
  }

  async start(): Promise<Node> {
    const starts = this.#ids.map((id) => this.#startNode(id, this.#createProcess(`n${id}`, id)));
    await this.world.runUntilSettled(Promise.all(starts));
    await this.world.runUntil(() => this.leader !== undefined);
    await this.world.runFor(300);
    this.closes.length = 0;
    return this.leader as Node;
  }

  get leader(): Node | undefined {
    return [...this.nodes.values()].find((node) => node.isLeader);
  }

  kill(id: number): void {
    this.world.process(`n${id}`).kill({ resetConnections: this.#kind === "tcp" });
    if (this.#kind === "dual") this.world.process(`tcp-n${id}`).kill({ resetConnections: true });
    this.nodes.delete(id);
  }

  restart(id: number): Promise<void> {
    if (this.#kind === "dual") this.world.process(`tcp-n${id}`).restart();
    return this.world.runUntilSettled(this.#startNode(id, this.world.process(`n${id}`).restart()));
  }

  /** Starts a crashed node's disk on another host. DNS is not updated. */
  move(id: number): Promise<void> {
    const process = this.#createProcess(`moved${id}`, id);
    process.disk.restore(this.world.process(`n${id}`).disk.durableImage());
    return this.world.runUntilSettled(this.#startNode(id, process));
  }

  /** Returns the simulated time until `condition` holds. */
  async measure(condition: () => boolean): Promise<number> {
    const startedAt = this.world.now();
    await this.world.runUntil(condition);
    return this.world.now() - startedAt;
  }

  #createProcess(host: string, id: number): SimulatedProcess {
    if (this.#kind === "dual") this.world.process(`tcp-${host}`, createIdentity(id));
    return this.world.process(host, createIdentity(id));
  }

  async #startNode(id: number, process: SimulatedProcess): Promise<void> {
    const resolve = (address: string): string => this.dns.get(address) ?? address;
    let transport: Transport & { tcp?: Transport } = {
      listen: (options) =>
        process.transport.listen({ ...options, address: `${process.name}:7000` }),
      close: () => process.transport.close(),
      connect: async (address, options) => {
        const connection = await process.transport.connect(resolve(address), options);
        void connection.closed.then(({ reason }) => this.closes.push(reason));
        return connection;
      },
    };
    if (this.#kind === "dual") {
      // A second host stands for the TCP port, so that it can fail separately.
      const side = this.world.process(`tcp-${process.name}`).transport;
      await side.listen({ address: `tcp-${process.name}:7000`, onConnection: () => undefined });
      const connect: Transport["connect"] = (address, options) =>
        side.connect(`tcp-${resolve(address)}`, options);
      transport = { ...transport, tcp: { ...transport, connect } };
    }
    const members = this.#ids.map((one) => ({ id: one, address: `n${one}:7000` }));
    const options = { members, tickMs: 100, ...this.#options };
    const node = createTestNode(process, id, keyValueStore(), [], options, { transport });
    this.nodes.set(id, node);
    await node.start();
  }
}

const getTerms = ({ nodes }: Cluster): number[] =>
  [...nodes.values()].map((node) => node.status().term);

describe.each(["tcp", "dual"] as const)("member liveness on %s", (kind) => {
  it.each([3, 5])("replaces a killed leader of %i within 100 ms, in one term", async (size) => {
    for (let seed = 1; seed <= 8; seed++) {
      const cluster = new Cluster(seed, kind, size);
      const leader = await cluster.start();
      const { id, term } = leader.status();
      // A write in flight leaves the survivors with different logs.
      void keyValueClient(leader).put("key", bytes("value"));
      await cluster.world.runFor(seed / 10);
      cluster.kill(id);
      expect(await cluster.measure(() => cluster.leader !== undefined)).toBeLessThan(100);
      expect(cluster.leader?.status().term).toBe(term + 1);
    }
  });

  it("waits for the election timeout if lease reads are on", async () => {
    const cluster = new Cluster(1, kind, 3, { leaseReads: true });
    cluster.kill((await cluster.start()).status().id);
    expect(await cluster.measure(() => cluster.leader !== undefined)).toBeGreaterThan(800);
  });

  it("has a leader within 2.5 election timeouts if the killed one restarts at once", async () => {
    const cluster = new Cluster(1, kind);
    const { id } = (await cluster.start()).status();
    const killedAt = cluster.world.now();
    cluster.kill(id);
    await cluster.restart(id);
    await cluster.world.runUntil(() => cluster.leader !== undefined);
    expect(cluster.world.now() - killedAt).toBeLessThan(2.5 * electionTimeoutMs);
  });

  it("reaches a restarted member within an election timeout, even if it cannot dial", async () => {
    const cluster = new Cluster(1, kind);
    const leaderId = (await cluster.start()).status().id;
    const id = (leaderId % 3) + 1;
    cluster.world.process(`n${id}`).crash();
    if (kind === "dual") cluster.world.process(`tcp-n${id}`).crash();
    cluster.world.network.refuse(`n${leaderId}`, `n${id}`);
    await cluster.restart(id);
    const isFollowing = (): boolean => cluster.nodes.get(id)?.status().leaderId === leaderId;
    expect(await cluster.measure(isFollowing)).toBeLessThan(electionTimeoutMs);
  });

  it("resolves a moved member's name again while a dial to the old address hangs", async () => {
    const cluster = new Cluster(1, kind);
    const leaderId = (await cluster.start()).status().id;
    const id = (leaderId % 3) + 1;
    cluster.world.process(`n${id}`).crash();
    cluster.world.network.refuse(`n${leaderId}`, `moved${id}`);
    await cluster.move(id);
    await cluster.world.runFor(1_500);
    cluster.dns.set(`n${id}:7000`, `moved${id}:7000`);
    const isFollowing = (): boolean => cluster.nodes.get(id)?.status().leaderId === leaderId;
    expect(await cluster.measure(isFollowing)).toBeLessThan(electionTimeoutMs);
  });

  it("keeps the connections of a member that was paused for three seconds", async () => {
    const cluster = new Cluster(1, kind);
    const process = cluster.world.process(`n${((await cluster.start()).status().id % 3) + 1}`);
    process.pause();
    await cluster.world.runFor(3_000);
    process.resume();
    await cluster.world.runFor(1_000);
    expect(cluster.closes.filter((reason) => reason.includes("replaced"))).toEqual([]);
  });
});

describe("refused dials to a healthy leader", () => {
  it.each(["to", "from", "to and from"])("one link refusing dials %s it", async (way) => {
    for (const offset of [0, 1]) {
      const cluster = new Cluster(1, "tcp");
      const leader = await cluster.start();
      const { id } = leader.status();
      const terms = getTerms(cluster);
      const other = `n${((id + offset) % 3) + 1}`;
      if (way.includes("to")) cluster.world.network.refuse(`n${id}`, other);
      if (way.includes("from")) cluster.world.network.refuse(other, `n${id}`);
      await cluster.world.runFor(5_000);
      expect([leader.isLeader, getTerms(cluster)]).toEqual([true, terms]);
    }
  });

  it("a firewall that starts to reject TCP closes no QUIC connection", async () => {
    const cluster = new Cluster(1, "dual");
    const leader = await cluster.start();
    const terms = getTerms(cluster);
    cluster.world.network.refuse(`tcp-n${leader.status().id}`);
    await cluster.world.runFor(15_000);
    expect([leader.isLeader, getTerms(cluster), cluster.closes]).toEqual([true, terms, []]);
  });

  it("members without a TCP port keep their connections through a short pause", async () => {
    const cluster = new Cluster(1, "dual");
    for (const id of [1, 2, 3]) cluster.world.network.refuse(`tcp-n${id}`);
    const leader = await cluster.start();
    const process = cluster.world.process(`n${leader.status().id}`);
    for (let round = 0; round < 20; round++) {
      process.pause();
      await cluster.world.runFor(300);
      process.resume();
      await cluster.world.runFor(20);
    }
    expect([leader.isLeader, cluster.closes]).toEqual([true, []]);
  });
});
