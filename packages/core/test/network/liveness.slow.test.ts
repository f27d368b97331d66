import type { Connection, Transport } from "@octopii/interfaces";
import { createCluster, defaultTiming, getSystem } from "@octopii/test-helpers/simulated-cluster";
import type { SimulatedProcess } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node, type NodeOptions } from "../../src/index.ts";
import { bytes, createIdentity } from "../support/nodes.ts";

const electionTimeoutMs = 1_000;

/** Creates a cluster with the default timeouts, whose host names resolve through `dns`. */
function setUp(
  kind: "tcp" | "dual",
  { options, ...settings }: { seed?: number; size?: number; options?: Partial<NodeOptions> } = {},
) {
  const cluster = createCluster(keyValueStore, {
    ...settings,
    options: { ...defaultTiming, ...options },
    simulation: { transport: {} },
  });
  const { world, nodes, run, getProcess } = cluster;
  const dns = new Map<string, string>();
  /** The close reasons of the connections that members dialed, except liveness connections. */
  const closes: string[] = [];
  /** The connections to a TCP port that opened a stream, and whether such streams get through. */
  const tcp = { used: [] as Connection[], isWorking: true };

  async function startOn(process: SimulatedProcess, id: number): Promise<void> {
    const resolve = (address: string): string => dns.get(address) ?? address;
    let accept: (connection: Connection) => void;
    let transport: Transport & { tcp?: Transport } = {
      listen(options) {
        accept = options.onConnection;
        return process.transport.listen({ ...options, address: `${process.name}:7000` });
      },
      close: () => process.transport.close(),
      connect: async (address, options) => {
        const connection = await process.transport.connect(resolve(address), options);
        void connection.closed.then(({ reason }) => closes.push(reason));
        return connection;
      },
    };
    if (kind === "dual") {
      // A second host stands for the TCP port, so that it can fail separately.
      const side = world.process(`tcp-${process.name}`).transport;
      const onConnection = (connection: Connection): void => {
        connection.onStream = (stream) => {
          tcp.used.push(connection);
          if (!tcp.isWorking) return;
          accept(connection);
          connection.onStream?.(stream);
        };
      };
      await side.listen({ address: `tcp-${process.name}:7000`, onConnection });
      const connect: Transport["connect"] = (address, options) =>
        side.connect(resolve(`tcp-${resolve(address)}`), options);
      transport = { ...transport, tcp: { ...transport, connect } };
    }
    const dependencies = { ...getSystem(process), fileSystem: process.fileSystem, transport };
    await cluster.create(id, { dependencies }).start();
  }

  function createHost(name: string, id: number): SimulatedProcess {
    if (kind === "dual") world.process(`tcp-${name}`, createIdentity(id));
    return world.process(name, createIdentity(id));
  }

  return {
    ...cluster,
    dns,
    closes,
    tcp,
    async start(): Promise<Node> {
      const { members } = cluster.getOptions(1);
      await run(Promise.all(members.map(({ id }) => startOn(createHost(`n${id}`, id), id))));
      await cluster.elect();
      await world.runFor(300);
      closes.length = 0;
      return cluster.leader();
    },
    hasLeader: () => nodes.some((node) => node.isLeader),
    kill(id: number): void {
      getProcess(id).kill({ resetConnections: kind === "tcp" });
      if (kind === "dual") world.process(`tcp-n${id}`).kill({ resetConnections: true });
      nodes.splice(nodes.indexOf(cluster.node(id)), 1);
    },
    restart(id: number): Promise<void> {
      if (kind === "dual") world.process(`tcp-n${id}`).restart();
      return run(startOn(getProcess(id).restart(), id));
    },
    /** Starts a crashed node's disk on another host. DNS is not updated. */
    async move(id: number): Promise<void> {
      const process = createHost(`moved${id}`, id);
      process.disk.restore(cluster.image(id));
      await run(startOn(process, id));
      // Creating the node restarted its old host, where dials must keep hanging.
      getProcess(id).crash();
    },
    /** Returns the simulated time until `condition` holds. */
    async measure(condition: () => boolean): Promise<number> {
      const startedAt = world.now();
      await world.runUntil(condition);
      return world.now() - startedAt;
    },
  };
}

const getTerms = ({ nodes }: { nodes: Node[] }): number[] =>
  nodes.map((node) => node.status().term);

describe.each(["tcp", "dual"] as const)("member liveness on %s", (kind) => {
  it.each([3, 5])("replaces a killed leader of %i within 100 ms, in one term", async (size) => {
    for (let seed = 1; seed <= 8; seed++) {
      const cluster = setUp(kind, { seed, size });
      const leader = await cluster.start();
      const { id, term } = leader.status();
      // A write in flight leaves the survivors with different logs.
      void keyValueClient(leader).put("key", bytes("value"));
      await cluster.world.runFor(seed / 10);
      cluster.kill(id);
      expect(await cluster.measure(cluster.hasLeader)).toBeLessThan(100);
      expect(cluster.leader().status().term).toBe(term + 1);
    }
  });

  it("waits for the election timeout if lease reads are on", async () => {
    const cluster = setUp(kind, { options: { leaseReads: true } });
    cluster.kill((await cluster.start()).status().id);
    expect(await cluster.measure(cluster.hasLeader)).toBeGreaterThan(800);
  });

  it("has a leader within 2.5 election timeouts if the killed one restarts at once", async () => {
    const cluster = setUp(kind);
    const { id } = (await cluster.start()).status();
    const killedAt = cluster.world.now();
    cluster.kill(id);
    await cluster.restart(id);
    await cluster.world.runUntil(cluster.hasLeader);
    expect(cluster.world.now() - killedAt).toBeLessThan(2.5 * electionTimeoutMs);
  });

  it("reaches a restarted member within an election timeout, even if it cannot dial", async () => {
    const cluster = setUp(kind);
    const leaderId = (await cluster.start()).status().id;
    const id = (leaderId % 3) + 1;
    cluster.world.process(`n${id}`).crash();
    if (kind === "dual") cluster.world.process(`tcp-n${id}`).crash();
    cluster.world.network.refuse(`n${leaderId}`, `n${id}`);
    await cluster.restart(id);
    const isFollowing = (): boolean => cluster.node(id).status().leaderId === leaderId;
    expect(await cluster.measure(isFollowing)).toBeLessThan(electionTimeoutMs);
  });

  it("resolves a moved member's name again while a dial to the old address hangs", async () => {
    const cluster = setUp(kind);
    const leaderId = (await cluster.start()).status().id;
    const id = (leaderId % 3) + 1;
    cluster.world.process(`n${id}`).crash();
    cluster.world.network.refuse(`n${leaderId}`, `moved${id}`);
    await cluster.move(id);
    await cluster.world.runFor(1_500);
    cluster.dns.set(`n${id}:7000`, `moved${id}:7000`);
    const isFollowing = (): boolean => cluster.node(id).status().leaderId === leaderId;
    expect(await cluster.measure(isFollowing)).toBeLessThan(electionTimeoutMs);
  });

  it("keeps the connections of a member that was paused for three seconds", async () => {
    const cluster = setUp(kind);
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
      const cluster = setUp("tcp");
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
    const cluster = setUp("dual");
    const leader = await cluster.start();
    const terms = getTerms(cluster);
    cluster.world.network.refuse(`tcp-n${leader.status().id}`);
    await cluster.world.runFor(15_000);
    expect([leader.isLeader, getTerms(cluster), cluster.closes]).toEqual([true, terms, []]);
  });

  it("members without a TCP port keep their connections through a short pause", async () => {
    const cluster = setUp("dual");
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

describe("a snapshot between members with QUIC and TCP", () => {
  /** Restarts a follower that needs a snapshot, and waits until it has installed one. */
  async function catchUp(disturb: (cluster: ReturnType<typeof setUp>, id: number) => void) {
    const cluster = setUp("dual", { options: { trailingEntries: 0 } });
    const leader = await cluster.start();
    const id = (leader.id % 3) + 1;
    cluster.kill(id);
    await cluster.run(keyValueClient(leader).put("key", bytes("value")));
    await cluster.world.runFor(5_000);
    await cluster.run(leader.snapshot());
    await cluster.restart(id);
    disturb(cluster, id);
    await cluster.world.runUntil(() => cluster.node(id).status().snapshotIndex > 1);
    return cluster;
  }

  it("uses a TCP connection, and closes it afterwards", async () => {
    const { tcp, run } = await catchUp(() => undefined);
    expect(tcp.used).toHaveLength(1);
    expect(await run((tcp.used[0] as Connection).closed)).toMatchObject({ by: "remote", code: 0 });
  });

  it("uses the shared connection if the TCP port does not respond", async () => {
    const { tcp } = await catchUp(({ world }, id) => world.process(`tcp-n${id}`).crash());
    expect(tcp.used).toEqual([]);
  });

  it("uses the shared connection if the TCP connection carries nothing", async () => {
    const { tcp } = await catchUp((cluster) => {
      cluster.tcp.isWorking = false;
    });
    expect(tcp.used).toHaveLength(1);
  });

  it("is not sent to another node that listens on the member's TCP port", async () => {
    const received: string[] = [];
    await catchUp(({ world, dns }, id) => {
      dns.set(`tcp-n${id}:7000`, "impostor:7000");
      void world.process("impostor", createIdentity(9)).transport.listen({
        address: "impostor:7000",
        onConnection(connection) {
          connection.onStream = ({ protocol }) => void received.push(protocol);
        },
      });
    });
    expect(received).toEqual([]);
  });
});
