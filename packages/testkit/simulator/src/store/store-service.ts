import { CoreError, type StateMachine } from "@octopii/core";
import type { Clock, FileSystem, Scheduler } from "@octopii/interfaces";
import {
  type CallOptions,
  type CausalSession,
  connect,
  createStoreNode,
  type EngineReader,
  isStoreError,
  memoryEngine,
  type ReadonlyDatabase,
  type Store,
  type StoreDefinition,
  type StoreErrorCode,
  type StoreNode,
  type StoreNodeDependencies,
  type StoreNodeOptions,
  type TypesOf,
} from "@octopii/store";
import { readTables } from "@octopii/store/admin";
import type { Calls } from "../cluster/calls.ts";
import type { Rollout } from "../cluster/rollout.ts";
import type { Endpoint, ServiceHost } from "../cluster/service-host.ts";
import { getStack, OracleViolation } from "../oracles/violation.ts";
import type { SimulatedService, Workload } from "../service/service.ts";
import { type Commits, persistentEngine } from "./persistent-engine.ts";
import { RowRot } from "./row-rot.ts";
import { StoreReplica } from "./store-replica.ts";

/** The tables of one replica. */
export type TablesOf<D extends StoreDefinition> = ReadonlyDatabase<TypesOf<D>["tables"]>;

/** The clock and the timers of the process that a node or a client runs in. */
export interface ProcessTime {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

/** A node or a client, as one operation sees it. */
type TrackedStore<D extends StoreDefinition> = Store<D> & {
  /** The code of a node, and undefined for a client. */
  readonly definition: D | undefined;
  readonly time: ProcessTime;
};

type NodeParts<D> = { readonly definition: D } & Pick<StoreNodeOptions, "timers" | "worker"> &
  Pick<StoreNodeDependencies, "runContained">;

/** A store, its workload and its checks. Each check throws an {@link OracleViolation} to fail. */
export interface StoreScenario<D extends StoreDefinition, Input, Output> {
  /** Read each time a node starts, so changing it begins a rolling deploy. */
  readonly definition: D;
  /** Chooses the code of each node, in place of `definition`. */
  readonly rollout?: Rollout<D>;
  /** Default: that of a node. */
  readonly maxEntryBytes?: number;
  /** See {@link ServiceHost.workerProcesses}. */
  readonly workerProcesses?: number;
  /**
   * Gives a new node its own copy of `definition`, and other settings.
   * @param endProcess - See {@link ServiceHost.createNode}.
   */
  createNodeParts?(endProcess: () => boolean, time: ProcessTime, id: number): NodeParts<D>;
  /** Called when the fault phase ends. `definition` must not change afterwards. */
  endDeploy?(): void;
  readonly workload: Omit<Workload<Input, Output>, "call">;
  call(
    store: TrackedStore<D>,
    input: Input,
    consistency: Parameters<Workload<Input, Output>["call"]>[2],
  ): Promise<Output>;
  /**
   * Called after each entry on each replica. The changed rows are added to the message.
   * @param crash - Ends the replica's process in the next turn.
   */
  checkState?(db: TablesOf<D>, rows: EngineReader, crash: () => void): void;
  /**
   * Called once for each entry, in the order of the log, on the first replica that applies it.
   * @param writer - The code of the leader that wrote the entry.
   */
  checkEntry?(rows: EngineReader, writer: D, term: number): void;
  /** Called for each member, after the cluster has converged. */
  checkFinalState?(db: TablesOf<D>, rows: EngineReader): void;
  /** See {@link SimulatedService.findUnfinished}. */
  findUnfinished?(db: TablesOf<D>, node: Store<D>, rows: EngineReader): string | null;
  /** Called for each new client, and for each node that has started. */
  onOpen?(store: Store<D>, time: ProcessTime): void;
}

/** Errors that no fault can explain. */
const bugCodes: readonly StoreErrorCode[] = [
  "OCTOPII_STORE_INVALID_DEFINITION",
  "OCTOPII_INVALID_INPUT",
  "OCTOPII_STORE_INVALID_VALUE",
  "OCTOPII_UNKNOWN_NAME",
  "OCTOPII_HANDLER_FAILED",
  "OCTOPII_TOO_LARGE",
];

interface Replica<D extends StoreDefinition> {
  readonly id: number;
  readonly definition: D;
  readonly engine: EngineReader;
  readonly rows: StoreReplica;
  readonly db: TablesOf<D>;
  readonly node: () => StoreNode<D>;
  readonly crash: () => void;
}

/** Creates the service that runs a store's own nodes and clients. Use it for one run only. */
export function createStoreService<D extends StoreDefinition, Input, Output>(
  scenario: StoreScenario<D, Input, Output>,
): SimulatedService<Input, Output> {
  const replicas = new WeakMap<StateMachine, Replica<D>>();
  const find = (machine: StateMachine): Replica<D> => replicas.get(machine) as Replica<D>;
  const leaders = new Map<number, D>();
  let checkedIndex = 0;
  return {
    source: createHost(scenario, replicas, leaders),
    rollout: scenario.rollout,
    workload: {
      ...scenario.workload,
      call: async (store, input, consistency) => {
        try {
          return await scenario.call(store as unknown as TrackedStore<D>, input, consistency);
        } catch (error) {
          throw toCoreError(error);
        }
      },
    },
    digest: (machine) => find(machine).rows.digest(),
    checkState: (machine, { index, term }) => {
      const { db, engine, rows, crash } = find(machine);
      try {
        scenario.checkState?.(db, engine, crash);
        if (index > checkedIndex) scenario.checkEntry?.(engine, leaders.get(term) as D, term);
        checkedIndex = Math.max(checkedIndex, index);
      } catch (error) {
        if (!(error instanceof OracleViolation)) throw error;
        const changes = rows.describeLastChange() || " none";
        const message = `${error.problem}\nRows that the entry changed:${changes}`;
        throw new OracleViolation(error.oracle, message);
      }
    },
    endDeploy: (machine) => {
      scenario.endDeploy?.();
      const { id, definition } = find(machine);
      return definition !== getDefinition(scenario, id);
    },
    checkFinalState: (machine) =>
      scenario.checkFinalState?.(find(machine).db, find(machine).engine),
    findUnfinished: (machine) => {
      const { db, engine, node } = find(machine);
      const { alarms } = node().cluster.status();
      if (alarms.some(({ type }) => type === "stateDamaged")) return "a repair of damaged rows";
      return scenario.findUnfinished?.(db, node(), engine) ?? null;
    },
  };
}

const getDefinition = <D>(scenario: { definition: D; rollout?: Rollout<D> }, id: number): D =>
  scenario.rollout?.getCode(id) ?? scenario.definition;

/** @param leaders - Receives the code of each term's leader. */
function createHost<D extends StoreDefinition>(
  scenario: Omit<StoreScenario<D, unknown, unknown>, "workload" | "call">,
  replicas: WeakMap<StateMachine, Replica<D>>,
  leaders: Map<number, D>,
): ServiceHost {
  const commits: Commits = new Map();
  return {
    workerProcesses: scenario.workerProcesses ?? 0,
    createNode: (options, dependencies, observe, endProcess) => {
      const { maxEntryBytes } = scenario;
      const id = Number(options.id);
      const definition = getDefinition(scenario, id);
      const files = dependencies.fileSystem as FileSystem;
      const engine = id % 2 === 1 ? persistentEngine(files, commits) : memoryEngine();
      const rowRot = new RowRot(engine);
      const wrapStateMachine = (machine: StateMachine): StateMachine => {
        const db = readTables(definition, engine);
        const rows = new StoreReplica(engine);
        const crash = (): void => void (dependencies as ProcessTime).scheduler.nextTurn(endProcess);
        replicas.set(machine, { id, definition, engine, rows, db, node: () => node, crash });
        return observe(machine);
      };
      const parts = scenario.createNodeParts?.(endProcess, dependencies as ProcessTime, id);
      const node = createStoreNode(
        parts?.definition ?? definition,
        {
          ...options,
          ...(maxEntryBytes && { maxEntryBytes }),
          engine: rowRot.engine,
          timers: parts?.timers ?? {},
          worker: parts?.worker ?? {},
          recordStacks: false,
        },
        // A timeout in real time would make runs depend on the machine's speed.
        {
          ...dependencies,
          wrapStateMachine,
          onEvent: (event) => {
            if (event.type === "role" && event.role === "leader")
              leaders.set(event.term, definition);
            dependencies.onEvent?.(event);
          },
          runContained: parts?.runContained ?? ((run) => run()),
        },
      );
      const start = async (): Promise<void> => {
        await node.start();
        scenario.onOpen?.(node, dependencies as ProcessTime);
      };
      const endpoint = createEndpoint(node, dependencies as ProcessTime, definition);
      return { ...endpoint, cluster: node.cluster, rowRot, start };
    },
    connect: (options, dependencies) => {
      // A client outlives the deploys of a run.
      const client = connect<StoreDefinition>(
        { ...options, version: "any", recordStacks: false },
        dependencies,
      ) as Store<D>;
      scenario.onOpen?.(client, dependencies as ProcessTime);
      return createEndpoint(client, dependencies as ProcessTime);
    },
  };
}

type Caller = (input: unknown, options?: CallOptions) => Promise<unknown>;

function createEndpoint<D extends StoreDefinition>(
  store: Store<D>,
  { clock, scheduler }: ProcessTime,
  definition?: D,
): Endpoint {
  const intercept = (callers: object, wrap: (call: Caller) => Caller): object =>
    new Proxy({}, { get: (_, name) => wrap(Reflect.get(callers, name)) });
  const waiting =
    (calls: Calls, call: (...args: never[]) => unknown) =>
    (...args: unknown[]): never => {
      calls.mayWait = true;
      return call(...(args as never[])) as never;
    };
  // A follower forwards commands, and may respond before it has applied them.
  const trackCommands = (calls: Calls, commands: object): object =>
    intercept(
      commands,
      (call) => (input, options) => calls.write(() => call(input, options), options, false),
    );
  const trackSession = (calls: Calls, session: CausalSession<D>): object => ({
    commands: trackCommands(calls, session.commands),
    queries: intercept(
      session.queries,
      (call) => (input, options) =>
        calls.read(call(input, options), { ...options, consistency: "stale" }),
    ),
    get token() {
      return session.token;
    },
  });
  const track = (calls: Calls): object => ({
    definition,
    time: {
      clock,
      scheduler: {
        setTimer: waiting(calls, scheduler.setTimer.bind(scheduler)),
        nextTurn: scheduler.nextTurn.bind(scheduler),
      } satisfies Scheduler,
    },
    watch: waiting(calls, store.watch.bind(store)),
    live: intercept(store.live, (subscribe) => waiting(calls, subscribe)),
    // Other operations share the store, and the run closes it.
    close: async () => undefined,
    [Symbol.asyncDispose]: async () => undefined,
    startCausalSession: (token?: string) => trackSession(calls, store.startCausalSession(token)),
    commands: trackCommands(calls, store.commands),
    queries: intercept(
      store.queries,
      (call) => (input, options) => calls.read(call(input, options), options),
    ),
  });
  return { track, close: () => store.close() };
}

/** Converts the expected errors of a store to those that `Operations` understands. */
export function toCoreError(error: unknown): unknown {
  if (!isStoreError(error)) return error;
  if (bugCodes.includes(error.code))
    return new OracleViolation("store error", `${error.code}: ${getStack(error.cause ?? error)}`);
  const message = `${error.code}: ${error.message}`;
  return new CoreError("OCTOPII_UNAVAILABLE", message, { outcome: error.outcome });
}
