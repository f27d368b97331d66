/** The simulated cluster that the tests of all packages share. Node N runs on the host `nN`. */

import type { EmbeddedNodeDependencies } from "../../packages/core/src/embedding/index.js";
import {
  createNode,
  type Node,
  type NodeDependencies,
  type NodeEvent,
  type NodeOptions,
  type StateMachine,
} from "../../packages/core/src/index.js";
import { continuousBackup } from "../../packages/extensions/backup/src/index.js";
import {
  createStoreNode,
  restoreNode,
  type StoreDefinition,
  type StoreNode,
  type StoreNodeDependencies,
  type StoreNodeOptions,
} from "../../packages/extensions/store/src/index.js";
import type { Logger, PeerIdentity } from "../../packages/interfaces/src/index.js";
import { noopLogger } from "../../packages/internal/common/src/index.js";
import {
  createSimulation,
  type DiskImage,
  type SimulatedProcess,
  type SimulationOptions,
  type World,
} from "../../packages/testkit/testing/src/index.js";
import { prepareWalrus } from "../../packages/walrus/src/index.js";

// The WAL compiles WebAssembly on first use, and a simulation cannot wait for real work.
await prepareWalrus();

type CreateMachine = () => StateMachine;

/** A function that creates a state machine runs on core nodes, and a store on store nodes. */
type Application = CreateMachine | StoreDefinition;

type NodeOf<A> = A extends StoreDefinition ? StoreNode<A> : Node;
type OptionsOf<A> = Partial<A extends StoreDefinition ? StoreNodeOptions : NodeOptions>;
type DependenciesOf<A> = Partial<
  A extends StoreDefinition ? StoreNodeDependencies : EmbeddedNodeDependencies
>;

/** A value for all nodes, or a function that is called at each start of a node. */
type PerNode<T> = T | ((id: number) => T) | undefined;

export interface ClusterSettings<A = CreateMachine> {
  /** Default: 1. */
  readonly seed?: number | undefined;
  /** The number of initial members. Default: 3. */
  readonly size?: number;
  /** By default, a node has the directory `/data` and a `tickMs` of 20. */
  readonly options?: PerNode<OptionsOf<A>>;
  readonly dependencies?: PerNode<DependenciesOf<A>>;
  /** Connections have an idle timeout of one second, unless this has `transport`. */
  readonly simulation?: Partial<SimulationOptions>;
}

/** What one node does differently from the cluster's settings. */
interface NodeSettings<A> {
  /** Other code for this start only, such as the next release. */
  readonly application?: Application | undefined;
  /** These also apply to the node's later starts, until others are given. */
  readonly options?: OptionsOf<A> | undefined;
  readonly dependencies?: DependenciesOf<A>;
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

type AnyNode = Node | Pick<StoreNode<StoreDefinition>, "cluster" | "isExecuting">;

const getCore = (node: AnyNode): Node => ("isExecuting" in node ? node.cluster : node);

/** A store node counts as the leader only once it executes commands. */
const isLeading = (node: AnyNode): boolean =>
  "isExecuting" in node ? node.isExecuting : node.isLeader;

const resolve = <T extends object>(value: PerNode<T>, id: number): T | undefined =>
  typeof value === "function" ? value(id) : value;

function fail(message: string): never {
  throw new Error(message);
}

/** The methods are arrow functions, so that a test can destructure or spread the cluster. */
class SimulatedCluster<A extends Application> {
  readonly world: World;
  /** The nodes in order of ID, without those that `crash()` ended. Updated in place. */
  readonly nodes: NodeOf<A>[] = [];
  /** The events of each core node over all its starts, at index ID - 1. */
  readonly events: NodeEvent[][] = [];
  /** The warnings and errors, as `ID LEVEL MESSAGE`, of the nodes that were given no logger. */
  readonly logs: string[] = [];
  readonly #application: A;
  readonly #settings: ClusterSettings<A>;
  readonly #members: typeof members;
  readonly #ownOptions = new Map<number, OptionsOf<A>>();
  readonly #machines = new Map<number, StateMachine>();
  readonly #usedProcesses = new WeakSet<SimulatedProcess>();

  constructor(application: A, settings: ClusterSettings<A>) {
    const { seed = 1, size = 3, simulation } = settings;
    this.world = createSimulation({ seed, transport: { idleTimeoutMs: 1_000 }, ...simulation });
    this.#application = application;
    this.#settings = settings;
    this.#members = listMembers(size);
  }

  /** Runs the world until `promise` settles. Fails after a simulated minute. */
  run = <T>(promise: Promise<T>): Promise<T> =>
    this.world.runUntilSettled(promise, { withinMs: 60_000 });

  /** Resolves after `ms` of simulated time. Does not run the world. */
  sleep = (ms: number): Promise<void> =>
    new Promise((done) => this.world.scheduler().setTimer(ms, done));

  node = (id: number): NodeOf<A> =>
    this.nodes.find((node) => getCore(node).id === id) ?? fail(`Node ${id} is not running.`);

  /** Returns the newest state machine of a core node. */
  machine = (id: number): StateMachine =>
    this.#machines.get(id) ?? fail(`Node ${id} has no state machine.`);

  /** Returns the newest process on a node's host, and creates the host if necessary. */
  getProcess = (id: number): SimulatedProcess =>
    this.world.processes().find(({ name }) => name === `n${id}`) ??
    this.world.process(`n${id}`, { identity: asNode(id) });

  /** Returns the options of a node's next start. */
  getOptions = (id: number) => ({
    id,
    cluster: "test",
    directory: "/data",
    members: this.#members,
    tickMs: 20,
    ...resolve<object>(this.#settings.options, id),
    ...(this.#ownOptions.get(id) as object | undefined),
  });

  leader = (): NodeOf<A> => this.nodes.find(isLeading) ?? fail("No node is the leader.");

  follower = (): NodeOf<A> =>
    this.nodes.find((node) => getCore(node).status().role === "follower") ??
    fail("No node is a follower.");

  leaderProcess = (): SimulatedProcess => this.getProcess(getCore(this.leader()).id);

  /** Runs the world until there is a leader, and returns it. */
  elect = async (): Promise<NodeOf<A>> => {
    await this.world.runUntil(() => this.nodes.some(isLeading));
    return this.leader();
  };

  /** Like `elect()`, but also waits until every node follows that leader. */
  agreeOnLeader = async (): Promise<NodeOf<A>> => {
    const isFollowed = (leader: AnyNode): boolean =>
      isLeading(leader) && this.nodes.every((node) => getCore(node).leader === getCore(leader).id);
    await this.world.runUntil(() => this.nodes.some(isFollowed));
    return this.leader();
  };

  /** Creates a node without starting it. Crashes a running node with the same ID. */
  create = (id: number, own: NodeSettings<A> = {}): NodeOf<A> => {
    let process = this.getProcess(id);
    if (process.state === "dead" || this.#usedProcesses.has(process)) process = process.restart();
    this.#usedProcesses.add(process);
    if (own.options) this.#ownOptions.set(id, own.options);
    const node = this.#createNode(id, own.application ?? this.#application, {
      ...getSystem(process),
      fileSystem: process.fileSystem,
      logger: this.#createLogger(id),
      ...resolve<object>(this.#settings.dependencies, id),
      ...own.dependencies,
    }) as NodeOf<A>;
    this.#forget(id);
    this.nodes.push(node);
    this.nodes.sort((a, b) => getCore(a).id - getCore(b).id);
    return node;
  };

  /** Starts nodes from their disks: by default, the initial members. Does not wait for a leader. */
  start = async (...ids: number[]): Promise<void> => {
    const all = ids.length > 0 ? ids : this.#members.map(({ id }) => id);
    const nodes = all.map((id) => this.create(id));
    await this.run(Promise.all(nodes.map((node) => node.start())));
  };

  /** Creates one node as `create()` does, and starts it. */
  startNode = async (id: number, own?: NodeSettings<A>): Promise<NodeOf<A>> => {
    const node = this.create(id, own);
    await this.run(node.start());
    return node;
  };

  /** Starts a new node that joins through node 1, and makes it a voter. */
  join = async (id: number): Promise<void> => {
    const options: object = { join: getAddress(1), members: listForJoin(id) };
    const node = getCore(await this.startNode(id, { options }));
    await this.world.runUntil(() => node.membership().some((member) => member.id === id));
    await this.run(getCore(await this.elect()).promote(id));
  };

  /** Closes a node and starts it again, optionally with other code. */
  restart = async (id: number, application?: Application): Promise<NodeOf<A>> => {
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
  powerCycle = async (ids: number[], downMs = 0, application?: Application): Promise<void> => {
    this.crash(...ids);
    await this.world.runFor(downMs);
    await this.run(Promise.all(ids.map((id) => this.create(id, { application }).start())));
    await this.elect();
  };

  /** Crashes the leader, waits for the next one, and starts the crashed node again. */
  crashLeader = async (): Promise<void> => {
    const { id } = getCore(this.leader());
    this.crash(id);
    await this.elect();
    await this.start(id);
  };

  isolateLeader = () => this.world.network.isolate(this.leaderProcess().name);

  /** Steps the wall clock of every node, and waits until the nodes have exchanged their times. */
  stepClocks = async (ms: number): Promise<void> => {
    for (const { id } of this.#members) this.getProcess(id).stepWallClock(ms);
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

  /**
   * Replaces a cluster of store nodes with one that is restored into `directory`, from the backup
   * at `path` on node 1. Waits for a leader.
   */
  restore = async (
    path: string,
    directory: string,
    definition = this.#application as StoreDefinition,
  ): Promise<void> => {
    const ids = this.#members.map(({ id }) => id);
    this.crash(...ids);
    const backup = this.image(1).get(path) ?? fail(`Node 1 has no file ${path}.`);
    for (const id of ids) {
      if (id > 1) this.tamper(id, (image) => image.set(path, backup));
      this.#ownOptions.set(id, { directory } as OptionsOf<A>);
      await this.run(
        restoreNode(definition, path, this.getOptions(id), this.getProcess(id).restart()),
      );
    }
    await this.start();
    await this.elect();
  };

  /** Fails if a node becomes the leader within `durationMs`. */
  expectNoLeader = async (durationMs = 2_000): Promise<void> => {
    for (let elapsed = 0; elapsed < durationMs; elapsed += 100) {
      await this.world.runFor(100);
      for (const { id, isLeader } of this.nodes.map(getCore))
        if (isLeader) fail(`Node ${id} became the leader.`);
    }
  };

  #createNode(id: number, application: Application, dependencies: object): AnyNode {
    if (typeof application !== "function")
      return createStoreNode(application, this.getOptions(id), dependencies);
    this.events[id - 1] ??= [];
    const all: NodeDependencies = {
      stateMachine: application(),
      continuousBackup,
      onEvent: (event) => this.events[id - 1]?.push(event),
      ...dependencies,
    };
    this.#machines.set(id, all.stateMachine);
    return createNode(this.getOptions(id), all);
  }

  #createLogger(id: number): Logger {
    const log = (level: string) => (fields: object, message: string) => {
      const line = `${id} ${level} ${message}`;
      this.logs.push(line);
      if (process.env.SHOW_NODE_LOGS) console.error(line, fields);
    };
    return { ...noopLogger, warn: log("warn"), error: log("error") };
  }

  #forget(id: number): void {
    const index = this.nodes.findIndex((node) => getCore(node).id === id);
    if (index >= 0) this.nodes.splice(index, 1);
  }
}

/** The public members of a cluster, which an object that spreads the cluster also has. */
export type TestCluster<A extends Application = CreateMachine> = Omit<SimulatedCluster<A>, never>;

/** Creates a world for a cluster. No node exists until the test creates or starts it. */
export function createCluster<A extends Application>(
  application: A,
  settings: ClusterSettings<NoInfer<A>> = {},
): TestCluster<A> {
  return new SimulatedCluster(application, settings);
}

/** Starts the initial members, and waits until all of them follow one leader. */
export async function startCluster<A extends Application>(
  application: A,
  settings: ClusterSettings<NoInfer<A>> = {},
): Promise<TestCluster<A>> {
  const cluster = createCluster(application, settings);
  await cluster.start();
  await cluster.agreeOnLeader();
  // The followers of a store send their manifests next, which appends entries.
  if (typeof application !== "function") await cluster.world.runFor(300);
  return cluster;
}
