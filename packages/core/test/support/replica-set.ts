import type { PeerIdentity, ResolveHost, Transport } from "@octopii/interfaces";
import { isRaftServerError } from "@octopii/raft-server";
import { createSimulation, type World } from "@octopii/testing";
import { expect } from "vitest";
import {
  createNode,
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeOptions,
  recoverCluster,
  restoreBackup,
} from "../../src/index.ts";
import { bytes, createIdentity, text } from "./nodes.ts";

const service = "octopii.ns.svc";
const getIp = (id: number): string => `10.0.0.${id}`;

const createOptions = (size: number, id: number): NodeOptions => ({
  cluster: "test",
  directory: "/data",
  listenAddress: "0.0.0.0:7001",
  tickMs: 50,
  discovery: { name: `${service}:7001`, size, hostname: `octopii-${id - 1}` },
});

/** Node N has the serial number `0N`. */
export const createReplicaIdentity = (id: number): PeerIdentity => ({
  ...createIdentity(id).identity,
  serialNumber: `0${id}`,
});

/** Identical simulated replicas behind a DNS server, addressed by node ID. */
export class ReplicaSet {
  readonly world: World;
  /** The running replicas. */
  readonly nodes: Map<number, Node> = new Map();
  /** The warnings and errors of all replicas, as `ID LEVEL MESSAGE`. */
  readonly logs: string[] = [];
  /** The cluster IDs under which any replica has been the leader. */
  readonly clusterIds: Set<number> = new Set();
  /** The replicas that have DNS records. */
  readonly records: Set<number> = new Set();
  /** Whether the DNS cache of replica `asker` lacks the records of replica `id`. */
  isHidden: (asker: number, id: number) => boolean = () => false;
  /** Further options for the replicas that start from now on. */
  options: Pick<NodeOptions, "tuning" | "bootstrap"> = {};
  /** Replaces the IP address in the record of one replica's own name. */
  readonly redirects: Map<number, string> = new Map();
  readonly #created = new Set<number>();
  readonly #keys: string[] = [];

  constructor(seed: number) {
    this.world = createSimulation({ seed, transport: { idleTimeoutMs: 1_000 } });
  }

  node(id: number): Node {
    return this.nodes.get(id) ?? expect.fail(`node ${id} is not running`);
  }

  /** Begins to start or restart replicas, and publishes their records. */
  start(size: number, ...ids: number[]): void {
    for (const id of ids) {
      const process = this.#created.has(id)
        ? this.world.process(getIp(id)).restart()
        : this.world.process(getIp(id), { identity: createReplicaIdentity(id) });
      this.#created.add(id);
      this.records.add(id);
      const { clock, scheduler, random, fileSystem } = process;
      const resolveHost = this.#createResolver(id);
      const transport: Transport = {
        listen: (options) => process.transport.listen(options),
        close: () => process.transport.close(),
        async connect(address, options) {
          const [{ host }] = await resolveHost(address.replace(":7001", ""));
          return process.transport.connect(`${host}:7001`, options);
        },
      };
      const noop = (): void => undefined;
      const log = (level: string) => (_: unknown, message: string) =>
        void this.logs.push(`${id} ${level} ${message}`);
      const node = createNode(
        { ...createOptions(size, id), ...this.options },
        {
          ...{ clock, scheduler, random, fileSystem, transport, resolveHost },
          stateMachine: keyValueStore(),
          logger: { trace: noop, debug: noop, info: noop, warn: log("warn"), error: log("error") },
          onEvent: (event) => {
            if (event.type === "role" && event.role === "leader")
              this.clusterIds.add(node.clusterId);
          },
        },
      );
      this.nodes.set(id, node);
      void node.start().catch((error: unknown) => {
        if (!isRaftServerError(error, "OCTOPII_RAFT_SERVER_MEMBERS_MISMATCH")) throw error;
        this.logs.push(`${id} refused ${error.message}`);
      });
    }
  }

  /** Kills replicas and deletes their records. */
  stop(...ids: number[]): void {
    for (const id of ids) {
      if (this.nodes.delete(id)) this.world.process(getIp(id)).crash();
      this.records.delete(id);
    }
  }

  /** Stops replicas and replaces their volumes. */
  wipe(...ids: number[]): void {
    this.stop(...ids);
    for (const id of ids)
      if (this.#created.has(id)) this.world.process(getIp(id)).disk.restore(new Map());
  }

  /** Takes a backup through a replica. */
  async backup(id: number): Promise<Uint8Array> {
    await this.world.runUntilSettled(this.node(id).backup("/out.backup"));
    return this.world.process(getIp(id)).disk.durableImage().get("/out.backup") ?? expect.fail();
  }

  /** Replaces the volumes of replicas that ran before with restored ones. */
  async restore(backup: Uint8Array, size: number, ...ids: number[]): Promise<void> {
    this.stop(...ids);
    for (const id of ids) {
      this.world.process(getIp(id)).disk.restore(new Map([["/in.backup", backup]]));
      const host = this.world.process(getIp(id)).restart();
      await this.world.runUntilSettled(restoreBackup("/in.backup", createOptions(size, id), host));
      host.crash();
    }
    this.clusterIds.clear();
  }

  /** Stops a replica and makes it the only member. */
  async recover(size: number, id: number): Promise<void> {
    this.stop(id);
    const host = this.world.process(getIp(id)).restart();
    await this.world.runUntilSettled(recoverCluster(createOptions(size, id), host));
    host.crash();
    this.clusterIds.clear();
  }

  /** Waits until exactly these replicas are voters, and each of them agrees. */
  async expectVoters(...ids: number[]): Promise<void> {
    const expected = ids.map((id) => `${id} voter`).join();
    const describe = (id: number): string => {
      const { members, leaderId, isRecovering, appliedIndex } = this.node(id).status();
      if (leaderId === 0 || isRecovering || appliedIndex === 0) return "waiting";
      return members.map((member) => `${member.id} ${member.membership}`).join();
    };
    for (let i = 0; i < 600 && ids.some((id) => describe(id) !== expected); i++)
      await this.world.runFor(100);
    expect(ids.map(describe), this.logs.slice(-8).join("\n")).toEqual(ids.map(() => expected));
  }

  /** Commits a new key through a replica. */
  async write(id: number): Promise<void> {
    const key = `key ${this.#keys.length}`;
    await this.world.runUntilSettled(keyValueClient(this.node(id)).put(key, bytes(key)));
    this.#keys.push(key);
  }

  /** Expects one cluster, in which every running replica returns every acknowledged write. */
  async expectOneCluster(): Promise<void> {
    for (const node of this.nodes.values()) {
      const { get } = keyValueClient(node);
      const reads = Promise.all(this.#keys.map((key) => get(key)));
      expect((await this.world.runUntilSettled(reads)).map(text)).toEqual(this.#keys);
      expect([...this.clusterIds]).toEqual([node.clusterId]);
    }
  }

  #createResolver(asker: number): ResolveHost {
    return async (host) => {
      if (/^[\d.]+$/.test(host)) return [{ host, family: 4 }];
      const [first, ...others] = [...this.records]
        .filter((id) => host === service || host === `octopii-${id - 1}.${service}`)
        .filter((id) => !this.isHidden(asker, id))
        .map((id) => (host === service ? undefined : this.redirects.get(id)) ?? getIp(id))
        .map((ip) => ({ host: ip, family: 4 }) as const);
      if (first === undefined) throw new Error(`getaddrinfo ENOTFOUND ${host}`);
      return [first, ...others];
    };
  }
}
