/**
 * The simulated cluster that the tests of all packages share. Node N runs on the host `nN`. The
 * tests of core load this file, so it imports no extension: see simulated-store-cluster.ts.
 */

import {
  createNode,
  type Node,
  type NodeDependencies,
  type NodeEvent,
  type NodeOptions,
  type StateMachine,
} from "../../../packages/core/src/index.ts";
import type { EmbeddedNodeDependencies } from "../../../packages/core/src/internal.ts";
import type { Logger, PeerIdentity } from "../../../packages/interfaces/src/index.ts";
import { noopLogger } from "../../../packages/internal/common/src/index.ts";
import {
  createSimulation,
  type DiskImage,
  type SimulatedProcess,
  type SimulationOptions,
  type World,
} from "../../../packages/testkit/testing/src/index.ts";
import { prepareWalrus } from "../../../packages/walrus/src/index.ts";

// The WAL compiles WebAssembly on first use, and a simulation cannot wait for real work.
await prepareWalrus();

type CreateMachine = () => StateMachine;

/** The types in which a cluster of core nodes differs from one of store nodes. */
interface NodeKind {
  readonly application: unknown;
  readonly node: Pick<Node, "start" | "close">;
  readonly options: object;
  readonly dependencies: object;
}

interface CoreKind {
  readonly application: CreateMachine;
  readonly node: Node;
  readonly options: NodeOptions;
  readonly dependencies: EmbeddedNodeDependencies;
}

/** A value for all nodes, or a function that is called at each start of a node. */
type PerNode<T> = T | ((id: number) => T) | undefined;

export interface ClusterSettings<Options = NodeOptions, Dependencies = EmbeddedNodeDependencies> {
  /** Default: 1. */
  readonly seed?: number | undefined;
  /** The number of initial members. Default: 3. */
  readonly size?: number;
  /** By default, a node has the directory `/data` and a `tickMs` of 20. */
  readonly options?: PerNode<Partial<Options>>;
  readonly dependencies?: PerNode<Partial<Dependencies>>;
  /** Connections have an idle timeout of one second, unless this has `transport`. */
  readonly simulation?: Partial<SimulationOptions>;
}

/** What one node does differently from the cluster's settings. */
interface NodeSettings<K extends NodeKind> {
  /** Other code for this start only, such as the next release. */
  readonly application?: K["application"] | undefined;
  /** These also apply to the node's later starts, until others are given. */
  readonly options?: Partial<K["options"]> | undefined;
  readonly dependencies?: Partial<K["dependencies"]>;
}

export const getAddress = (id: number): string => `n${id}:7000`;

const listMembers = (size: number) =>
  Array.from({ length: size }, (_, at) => ({ id: at + 1, address: getAddress(at + 1) }));

/** The members of a cluster of the default size. */
export const members = listMembers(3);

/** Returns the `members` of a node that joins: itself, and one initial member. */
export const listForJoin = (id: number, address = getAddress(id)) => [
  id === 1 ? { id: 2, address: getAddress(2) } : { id: 1, address: getAddress(1) },
  { id, address },
];

/** Options that give nodes the tick that they have in production. */
export const defaultTiming: object = { tickMs: undefined };

export const asNode = (id: number): PeerIdentity => ({
  name: `n${id}`,
  cluster: "test",
  nodeId: id,
});

export const asClient = (role = "read-write", name = "ada"): PeerIdentity =>
  ({ name, cluster: "test", nodeId: null, role }) as PeerIdentity;

/** Returns the dependencies of a client in a simulated process. */
export const getSystem = ({ clock, scheduler, random, transport }: SimulatedProcess) => ({
  clock,
  scheduler,
  random,
  transport,
});

const resolve = <T extends object>(value: PerNode<T>, id: number): T | undefined =>
  typeof value === "function" ? value(id) : value;

function fail(message: string): never {
  throw new Error(message);
}

/** The methods are arrow functions, so that a test can destructure or spread the cluster. */
export abstract class SimulatedCluster<K extends NodeKind> {
  readonly world: World;
  /** The nodes in order of ID, without those that `crash()` ended. Updated in place. */
  readonly nodes: K["node"][] = [];
  /** The warnings and errors, as `ID LEVEL MESSAGE`, of the nodes that were given no logger. */
  readonly logs: string[] = [];
  protected readonly application: K["application"];
  readonly #settings: ClusterSettings<K["options"], K["dependencies"]>;
  protected readonly initialMembers: typeof members;
  protected readonly ownOptions = new Map<number, Partial<K["options"]>>();
  readonly #usedProcesses = new WeakSet<SimulatedProcess>();

  constructor(
    application: K["application"],
    settings: ClusterSettings<K["options"], K["dependencies"]>,
  ) {
    const { seed = 1, size = 3, simulation } = settings;
    this.world = createSimulation({ seed, transport: { idleTimeoutMs: 1_000 }, ...simulation });
    this.application = application;
    this.#settings = settings;
    this.initialMembers = listMembers(size);
  }

  /** Runs the world until `promise` settles. Fails after a simulated minute. */
  run = <T>(promise: Promise<T>): Promise<T> =>
    this.world.runUntilSettled(promise, { withinMs: 60_000 });

  /** Resolves after `ms` of simulated time. Does not run the world. */
  sleep = (ms: number): Promise<void> =>
    new Promise((done) => this.world.scheduler().setTimer(ms, done));

  node = (id: number): K["node"] =>
    this.nodes.find((node) => this.getCore(node).id === id) ?? fail(`Node ${id} is not running.`);

  /** Returns the newest process on a node's host, and creates the host if necessary. */
  getProcess = (id: number): SimulatedProcess =>
    this.world.processes().find(({ name }) => name === `n${id}`) ??
    this.world.process(`n${id}`, { identity: asNode(id) });

  /** Returns the options of a node's next start. */
  getOptions = (id: number) => ({
    id,
    cluster: "test",
    directory: "/data",
    members: this.initialMembers,
    tickMs: 20,
    revealErrors: true,
    ...resolve<object>(this.#settings.options, id),
    ...(this.ownOptions.get(id) as object | undefined),
  });

  leader = (): K["node"] =>
    this.nodes.find((node) => this.isLeading(node)) ?? fail("No node is the leader.");

  follower = (): K["node"] =>
    this.nodes.find((node) => this.getCore(node).status().role === "follower") ??
    fail("No node is a follower.");

  leaderProcess = (): SimulatedProcess => this.getProcess(this.getCore(this.leader()).id);

  /** Runs the world until there is a leader, and returns it. */
  elect = async (): Promise<K["node"]> => {
    await this.world.runUntil(() => this.nodes.some((node) => this.isLeading(node)));
    return this.leader();
  };

  /** Like `elect()`, but also waits until every node follows that leader. */
  agreeOnLeader = async (): Promise<K["node"]> => {
    const isFollowed = (leader: K["node"]): boolean =>
      this.isLeading(leader) &&
      this.nodes.every((node) => this.getCore(node).leader === this.getCore(leader).id);
    await this.world.runUntil(() => this.nodes.some(isFollowed));
    return this.leader();
  };

  /** Creates a node without starting it. Crashes a running node with the same ID. */
  create = (id: number, own: NodeSettings<K> = {}): K["node"] => {
    let process = this.getProcess(id);
    if (process.state === "dead" || this.#usedProcesses.has(process)) process = process.restart();
    this.#usedProcesses.add(process);
    if (own.options) this.ownOptions.set(id, own.options);
    const node = this.createNode(id, own.application ?? this.application, {
      ...getSystem(process),
      fileSystem: process.fileSystem,
      logger: this.#createLogger(id),
      ...resolve<object>(this.#settings.dependencies, id),
      ...own.dependencies,
    });
    this.#forget(id);
    this.nodes.push(node);
    this.nodes.sort((a, b) => this.getCore(a).id - this.getCore(b).id);
    return node;
  };

  /** Starts nodes from their disks: by default, the initial members. Does not wait for a leader. */
  start = async (...ids: number[]): Promise<void> => {
    const all = ids.length > 0 ? ids : this.initialMembers.map(({ id }) => id);
    const nodes = all.map((id) => this.create(id));
    await this.run(Promise.all(nodes.map((node) => node.start())));
  };

  /** Creates one node as `create()` does, and starts it. */
  startNode = async (id: number, own?: NodeSettings<K>): Promise<K["node"]> => {
    const node = this.create(id, own);
    await this.run(node.start());
    return node;
  };

  /** Starts a new node that joins through node 1, and makes it a voter. */
  join = async (id: number): Promise<void> => {
    const options: object = { join: getAddress(1), members: listForJoin(id) };
    const node = this.getCore(await this.startNode(id, { options }));
    await this.world.runUntil(() => node.membership().some((member) => member.id === id));
    await this.run(this.getCore(await this.elect()).promote(id));
  };

  /** Closes a node and starts it again, optionally with other code. */
  restart = async (id: number, application?: K["application"]): Promise<K["node"]> => {
    await this.run(this.node(id).close());
    this.crash(id);
    return this.startNode(id, { application });
  };

  /** Cuts the power of these nodes at the same moment. */
  crash = (...ids: number[]): void => {
    for (const id of ids) {
      this.getProcess(id).crash();
      this.#forget(id);
    }
  };

  /** Crashes nodes, starts them after `downMs`, optionally with other code, and awaits a leader. */
  powerCycle = async (ids: number[], downMs = 0, application?: K["application"]): Promise<void> => {
    this.crash(...ids);
    await this.world.runFor(downMs);
    await this.run(Promise.all(ids.map((id) => this.create(id, { application }).start())));
    await this.elect();
  };

  /** Crashes the leader, waits for the next one, and starts the crashed node again. */
  crashLeader = async (): Promise<void> => {
    const { id } = this.getCore(this.leader());
    this.crash(id);
    await this.elect();
    await this.start(id);
  };

  isolateLeader = () => this.world.network.isolate(this.leaderProcess().name);

  /** Steps the wall clock of every node, and waits until the nodes have exchanged their times. */
  stepClocks = async (ms: number): Promise<void> => {
    for (const { id } of this.initialMembers) this.getProcess(id).stepWallClock(ms);
    await this.world.runFor(1_100);
  };

  /** Returns the files that a node would have after a power failure. */
  image = (id: number): DiskImage => this.getProcess(id).disk.durableImage();

  /** Changes the files of a stopped node. */
  tamper = (id: number, change: (image: Map<string, Uint8Array>) => void): void => {
    const image = new Map(this.image(id));
    change(image);
    this.getProcess(id).disk.restore(image);
  };

  /** Crashes these nodes and empties their disks. */
  wipe = (...ids: number[]): void => {
    this.crash(...ids);
    for (const id of ids) this.tamper(id, (image) => image.clear());
  };

  /** Fails if a node becomes the leader within `durationMs`. */
  expectNoLeader = async (durationMs = 2_000): Promise<void> => {
    for (let elapsed = 0; elapsed < durationMs; elapsed += 100) {
      await this.world.runFor(100);
      for (const { id, isLeader } of this.nodes.map((node) => this.getCore(node)))
        if (isLeader) fail(`Node ${id} became the leader.`);
    }
  };

  protected abstract createNode(
    id: number,
    application: K["application"],
    dependencies: object,
  ): K["node"];

  protected abstract getCore(node: K["node"]): Node;

  protected abstract isLeading(node: K["node"]): boolean;

  #createLogger(id: number): Logger {
    const log = (level: string) => (fields: object, message: string) => {
      const line = `${id} ${level} ${message}`;
      this.logs.push(line);
      if (process.env.SHOW_NODE_LOGS) console.error(line, fields);
    };
    return { ...noopLogger, warn: log("warn"), error: log("error") };
  }

  #forget(id: number): void {
    const index = this.nodes.findIndex((node) => this.getCore(node).id === id);
    if (index >= 0) this.nodes.splice(index, 1);
  }
}

class CoreCluster extends SimulatedCluster<CoreKind> {
  /** The events of each node over all its starts, at index ID - 1. */
  readonly events: NodeEvent[][] = [];
  readonly #machines = new Map<number, StateMachine>();

  /** Returns the newest state machine of a node. */
  machine = (id: number): StateMachine =>
    this.#machines.get(id) ?? fail(`Node ${id} has no state machine.`);

  protected createNode(id: number, createMachine: CreateMachine, dependencies: object): Node {
    this.events[id - 1] ??= [];
    const all: NodeDependencies = {
      stateMachine: createMachine(),
      runContained: (run) => run(),
      onEvent: (event) => this.events[id - 1]?.push(event),
      ...dependencies,
    };
    this.#machines.set(id, all.stateMachine);
    return createNode(this.getOptions(id), all);
  }

  protected getCore(node: Node): Node {
    return node;
  }

  protected isLeading(node: Node): boolean {
    return node.isLeader;
  }
}

/** The public members of a cluster, which an object that spreads the cluster also has. */
export type TestCluster = Omit<CoreCluster, never>;

/** Creates a world for a cluster. No node exists until the test creates or starts it. */
export function createCluster(
  createMachine: CreateMachine,
  settings: ClusterSettings = {},
): TestCluster {
  return new CoreCluster(createMachine, settings);
}

/** Starts the initial members, and waits until all of them follow one leader. */
export async function startCluster(
  createMachine: CreateMachine,
  settings: ClusterSettings = {},
): Promise<TestCluster> {
  const cluster = createCluster(createMachine, settings);
  await cluster.start();
  await cluster.agreeOnLeader();
  return cluster;
}
