import {
  createNode,
  keyValueStore,
  type NodeEvent,
  type NodeOptions,
  type Replicated,
} from "../../../packages/core/src/index.ts";
import { nodeOptionNames } from "../../../packages/core/src/options/resolve-options.ts";
import type { Transport } from "../../../packages/interfaces/src/index.ts";
import { hideRaftLimits, noopLogger } from "../../../packages/internal/common/src/index.ts";
import type { Message, PeerNetwork, PeerReceiver } from "../../../packages/raft/src/index.ts";
import {
  createInitialMembers,
  dataDirectory,
  identityPath,
} from "../../../packages/testkit/simulator/src/cluster/simulated-member.ts";
import type { SimulatedNode } from "../../../packages/testkit/simulator/src/cluster/simulated-node.ts";
import type { ClusterPlan } from "../../../packages/testkit/simulator/src/plan/plan.ts";
import type { SimulatedProcess, World } from "../../../packages/testkit/testing/src/index.ts";
import { StandaloneServer } from "../workloads/standalone-server.ts";

const cluster = "simulated";

/** The cluster, as its directories see it. */
export interface DirectoryOwner {
  readonly world: World;
  readonly plan: ClusterPlan;
  readonly isStandalone: boolean;
  /** Returns the host that `dialer` reaches at the address of member `id`. */
  resolve(dialer: SimulatedDirectory, id: number): string;
  onEvent(directory: SimulatedDirectory, event: NodeEvent): void;
  onMessage(directory: SimulatedDirectory, direction: "sent" | "received", message: Message): void;
  onStartFailed(error: unknown): void;
}

/** One of the data directories of a node ID, on a machine of its own, with its current node. */
export class SimulatedDirectory {
  readonly id: number;
  readonly host: string;
  /** Whether the directory took part in the bootstrap. */
  readonly isInitial: boolean;
  /** Whether the member's address has ever led here, for any peer. */
  wasAtAddress = false;
  process: SimulatedProcess;
  /** Null until the node has started, and after a crash. */
  node: (SimulatedNode & Replicated) | null = null;
  /** Accepts Raft messages without a connection. Only a standalone server exposes it. */
  receiver: PeerReceiver | null = null;
  readonly #owner: DirectoryOwner;

  /** @param number - counts the directories of the whole cluster from 1. */
  constructor(id: number, number: number, owner: DirectoryOwner) {
    const { world, plan } = owner;
    this.id = id;
    this.host = `n${number}`;
    this.isInitial = number <= plan.nodes;
    this.#owner = owner;
    this.process = world.process(this.host, { identity: { name: `n${id}`, cluster, nodeId: id } });
    this.process.setClockRate(this.process.random.between(-plan.maxClockSkew, plan.maxClockSkew));
    this.process.kill();
  }

  /** Returns 0 if the directory has no storage ID yet. */
  readStorageId(): number {
    const file = this.process.disk.readCached(identityPath) ?? new Uint8Array();
    return Number(/"storageId":\s*(\d+)/.exec(new TextDecoder().decode(file))?.[1] ?? 0);
  }

  /** Starts a node, unless one is running. */
  start(): void {
    if (this.process.state !== "dead") return;
    const process = this.process.restart();
    this.process = process;
    const node = this.#createNode(process);
    node.start().then(
      () => {
        if (process.state !== "dead") this.node = node;
      },
      (error: unknown) => {
        if (process.state !== "dead") this.#owner.onStartFailed(error);
      },
    );
  }

  /** Kills the process or cuts the power. Only a kill resets the connections of its peers. */
  stop(): void {
    if (this.process.state === "dead") return;
    this.node = null;
    this.receiver = null;
    if (this.process.random.chance(1, 4)) this.process.crash();
    else this.process.kill({ resetConnections: true });
  }

  #createNode(process: SimulatedProcess): SimulatedNode & Replicated {
    const { clock, scheduler, random, fileSystem } = process;
    const dependencies = {
      clock,
      scheduler,
      random,
      fileSystem,
      transport: this.#resolveAddresses(process.transport),
      logger: noopLogger,
      onEvent: (event: NodeEvent): void => {
        if (process.state !== "dead") this.#owner.onEvent(this, event);
      },
      onMessage: (direction: "sent" | "received", message: Message): void => {
        if (process.state !== "dead") this.#owner.onMessage(this, direction, message);
      },
    };
    const options = this.#createOptions();
    const stateMachine = keyValueStore();
    if (!this.#owner.isStandalone) return createNode(options, { ...dependencies, stateMachine });
    const wrapNetwork = (network: PeerNetwork): PeerNetwork => ({
      send: network.send.bind(network),
      sendSnapshot: network.sendSnapshot.bind(network),
      attach: (group, receiver) => {
        this.receiver = receiver;
        return network.attach(group, receiver);
      },
    });
    return new StandaloneServer(options, { ...dependencies, wrapNetwork }, stateMachine);
  }

  #createOptions(): NodeOptions {
    const { plan } = this.#owner;
    const timeouts = { requestTimeoutMs: 500, reconnectMaxMs: 200, snapshotStallMs: 1_000 };
    const options = Object.entries({ ...plan.tuning, ...timeouts });
    const pick = (isStable: boolean): object =>
      Object.fromEntries(options.filter(([name]) => nodeOptionNames.includes(name) === isStable));
    return {
      ...pick(true),
      tuning: hideRaftLimits(pick(false)),
      // Without this, empty directories of all members may create a second cluster.
      bootstrap: this.isInitial,
      cluster,
      id: this.id,
      members: createInitialMembers(plan.nodes),
      directory: dataDirectory,
      listenAddress: `${this.host}:7000`,
    };
  }

  #resolveAddresses(transport: Transport): Transport {
    const resolve = (address: string): string =>
      address.replace(/^n(\d+)/, (_, id: string) => this.#owner.resolve(this, Number(id)));
    return {
      connect: (address, options) => transport.connect(resolve(address), options),
      listen: (options) => transport.listen(options),
      close: () => transport.close(),
    };
  }
}
