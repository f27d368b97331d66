import {
  adaptLogger,
  aFunction,
  anObject,
  boolean,
  checkArgument,
  createDefaultLogger,
  defaultMaxEntryBytes,
  optional,
  rule,
  withMethods,
} from "@octopii/common";
import type { NodeOptions } from "@octopii/core";
import { createEmbeddedNode, type EmbeddedNode } from "@octopii/core/embedding";
import { createRouter } from "@octopii/rpc";
import { printToStderr, systemClock, systemRandom, systemScheduler } from "@octopii/system";
import { memoryEngine } from "../data/engine/memory-engine.js";
import { StoreMachine } from "../data/machine/store-machine.js";
import { bindAll } from "../definition/bind-all.js";
import type { StoreDefinition } from "../definition/definition.js";
import { runContained as runInVm } from "../execution/executor/adapters/run-contained.js";
import { beginAttempt } from "../execution/executor/attempts.js";
import { createNotLeaderError, Executor } from "../execution/executor/executor.js";
import { Reads } from "../execution/executor/reads.js";
import { StoreClock } from "../execution/executor/store-clock.js";
import { setHistoryLimit } from "../features/feed/history.js";
import { subscribe, watch } from "../features/feed/iterators.js";
import { isOtherCluster, skipLostRevisions } from "../features/feed/recovery.js";
import { JobService } from "../features/jobs/job-client.js";
import { JobScheduler, type JobSchedulerDependencies } from "../features/jobs/job-scheduler.js";
import { resolveTimerOptions } from "../features/timers/options.js";
import { TimerRunner } from "../features/timers/timer-runner.js";
import { addServices } from "../remote/rpc/add-services.js";
import {
  commandMethod,
  handlerStatsMethod,
  handlerTotalsMethod,
  queryMethod,
} from "../remote/rpc/protocol.js";
import { watchMethod } from "../remote/rpc/serve-feed.js";
import { IndexBuilder, type IndexBuilderDependencies } from "../schema/index-builder.js";
import { getRelease } from "../schema/release.js";
import { ReleaseGate } from "../schema/release-gate.js";
import { announceMethod, reportMethod, SchemaMigrator } from "../schema/schema-migrator.js";
import { createHandlers } from "./create-handlers.js";
import { createFailureLog } from "./failure-log.js";
import { Leadership } from "./leadership.js";
import { createLocalFeed } from "./local-feed.js";
import { runOnElected } from "./run-on-elected.js";
import { serveCalls } from "./serve-calls.js";
import { defaultCloseTimeoutMs, Shutdown } from "./shutdown.js";
import { StoreMetrics } from "./store-metrics.js";
import type { StoreNode, StoreNodeDependencies, StoreNodeOptions } from "./store-node.js";
import { sweepExpired } from "./sweep-expired.js";

/** The permission that each of the store's RPC methods needs. */
const serviceOperations = [
  [commandMethod.name, "propose"],
  [queryMethod.name, "query"],
  [watchMethod.name, "query"],
  [handlerStatsMethod.name, "query"],
  [handlerTotalsMethod.name, "internal"],
  [reportMethod.name, "internal"],
  [announceMethod.name, "internal"],
] as const;

/**
 * Creates a node without starting it.
 * @throws {CoreError} `CONFIGURATION_INVALID`.
 */
export function createStoreNode<D extends StoreDefinition>(
  definition: D,
  options: StoreNodeOptions,
  dependencies: StoreNodeDependencies = {},
): StoreNode<D> {
  const parts = createParts(definition, options, dependencies, {
    drain: (signal) => shutdown.drain(signal),
    onStopped: () => jobs.abandon(),
  });
  const { cluster, leadership } = parts;
  const storeMetrics = new StoreMetrics(parts);
  const caller = serveCalls(definition, options, { ...parts, metrics: storeMetrics });
  const [command, query] = [caller.command.bind(caller), caller.query.bind(caller)];
  const live = subscribe.bind(null, parts.feed.live);
  const { clock, scheduler, logger, releaseGate } = parts;
  const { worker: workerOptions = {}, closeTimeoutMs = defaultCloseTimeoutMs } = options;
  const jobs = new JobService(
    { command, query, live, clock, scheduler, logger, recordStacks: parts.jobHost.recordStacks },
    { release: releaseGate.release, closeTimeoutMs: closeTimeoutMs / 2 },
  );
  const worker = workerOptions && jobs.createWorker(definition, workerOptions);
  const shutdown: Shutdown = new Shutdown({ ...parts, caller, jobs }, closeTimeoutMs);
  const close = (): Promise<void> => shutdown.close();
  return {
    cluster,
    get isExecuting() {
      return leadership.isExecuting;
    },
    commands: bindAll(definition.commands, command),
    queries: bindAll(definition.queries, query),
    live: bindAll(definition.queries, live),
    watch: watch.bind(null, parts.feed.watches) as StoreNode<D>["watch"],
    jobs: jobs.createClient<D>(),
    instrument: (metrics) => storeMetrics.instrument(metrics),
    async start() {
      await cluster.start();
      if (worker) worker.start();
    },
    backup: (target, limits) => cluster.backup(target, limits),
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** Creates the components of a node and connects them. */
function createParts(
  definition: StoreDefinition,
  options: StoreNodeOptions,
  dependencies: StoreNodeDependencies,
  { drain, onStopped }: { drain(signal: AbortSignal): Promise<void>; onStopped(): void },
) {
  checkArguments(definition, options, dependencies);
  const { engine = memoryEngine(), timers, worker, recordStacks = true, ...nodeOptions } = options;
  const { runtime, onEvent } = dependencies;
  const clock = runtime?.clock ?? dependencies.clock ?? systemClock;
  const logger = adaptLogger(dependencies.logger ?? createDefaultLogger(options.id, printToStderr));
  const scheduler = runtime?.scheduler ?? dependencies.scheduler ?? systemScheduler;
  const timerOptions = resolveTimerOptions(timers);
  const machine = new StoreMachine(definition.name, engine, scheduler);
  const { wrapStateMachine, runContained = runInVm, ...coreDependencies } = dependencies;
  const router = createRouter();
  const storeClock = new StoreClock(machine, clock, () => cluster.clusterTime);
  const cluster: EmbeddedNode = createEmbeddedNode(withSmallApplyBatches(nodeOptions), {
    ...coreDependencies,
    stateMachine: wrapStateMachine?.(machine) ?? machine,
    services: addServices(router, dependencies.services),
    serviceOperations: new Map([...(dependencies.serviceOperations ?? []), ...serviceOperations]),
    // A raw entry would bypass the handlers.
    remoteProposals: false,
    beforeClose: async (signal) => void (await Promise.all([schema.close(), drain(signal)])),
    replicatedTime: {
      measureLead: () => storeClock.measureLead(),
      reset: () => resetTime(host, storeClock, leadership),
    },
    onEvent(event) {
      if (event.type === "alarm" && event.alarm.type === "stateDamaged") {
        machine.rows.isRepairing = event.isActive;
        leadership.setSuspended(event.isActive);
      }
      if (event.type === "stopped") onStopped();
      leadership.observe(event);
      schema.observe(event);
      onEvent?.(event);
    },
  });
  const random = (dependencies.random ?? systemRandom).fork("store");
  const executor = new Executor({
    machine,
    propose: (entry) => cluster.proposeAsLeader(entry),
    getNoSpaceReason: (pendingBytes) => cluster.getNoSpaceReason(pendingBytes),
    hasQuota: options.maxDataBytes !== undefined,
    maxEntryBytes: options.maxEntryBytes ?? defaultMaxEntryBytes,
    storeClock,
    clock,
    scheduler,
    random,
  });
  const reads = new Reads(machine, cluster, storeClock);
  const release = getRelease(definition);
  const releaseGate = new ReleaseGate(release, machine.rows);
  const limits = { maxEntryBytes: executor.maxEntryBytes, recordStacks };
  const guard = { clock, runContained };
  const bound = createHandlers(definition, { ...limits, random, releaseGate }, guard);
  const system = { clock, scheduler, random, logger, logFailure: createFailureLog(clock, logger) };
  const host = { ...system, definition, releaseGate, machine, executor, reads, ...bound };
  const feed = createLocalFeed(definition, cluster, host, options);
  const schema: SchemaMigrator = new SchemaMigrator(
    { ...host, release, cluster, engine: machine.rows },
    router,
  );
  const leadership: Leadership = createLeadership(host, timerOptions, schema, cluster);
  return { ...host, engine, feed, schema, cluster, leadership, router };
}

/** Raft's default of 4 MiB can hold 60,000 small rows, which would block a node for seconds. */
function withSmallApplyBatches(options: NodeOptions): NodeOptions {
  const { tuning = {} } = options;
  // Core reports an invalid value.
  if (!anObject.accepts(tuning)) return options;
  return { ...options, tuning: { maxApplyBytes: 128 * 1024, ...tuning } };
}

/** Defines what a new leader does before its first command, and in the background afterwards. */
function createLeadership(
  host: ConstructorParameters<typeof TimerRunner>[0] &
    IndexBuilderDependencies &
    JobSchedulerDependencies,
  timerOptions: ReturnType<typeof resolveTimerOptions>,
  schema: SchemaMigrator,
  cluster: EmbeddedNode,
): Leadership {
  const { definition, executor, reads, scheduler, logger } = host;
  const indexes = new IndexBuilder(host);
  return new Leadership({
    executor,
    scheduler,
    logger,
    catchUp: () => reads.barrier(),
    async prepare(signal) {
      // Commands wait for each commit here, so an ordinary change of leader makes as few as it can.
      if (reads.read((view) => isOtherCluster(view, cluster)))
        await executor.submit((tx) => skipLostRevisions(tx, cluster));
      const interruptions = await schema.prepare(signal, (tx) => {
        setHistoryLimit(tx, definition.maxHistoryBytes);
        indexes.prepare(tx);
        return definition.onElected.length === 0 ? null : beginAttempt(tx, "onElected");
      });
      if (interruptions === null || signal.aborted) return;
      await executor.submit((tx) => runOnElected(tx, host, interruptions));
    },
    lead(signal) {
      const timers = new TimerRunner(host, timerOptions, signal);
      timers.start();
      new JobScheduler(host, signal).start();
      sweepExpired(host, signal);
      schema.lead(signal);
      void indexes.lead(signal);
      return () => timers.stop();
    },
  });
}

/** Also runs the `onElected` handlers, so that modules can adjust the times in their rows. */
async function resetTime(
  host: Parameters<typeof runOnElected>[1] & { executor: Executor },
  storeClock: StoreClock,
  leadership: Leadership,
): Promise<void> {
  if (!leadership.isExecuting) throw createNotLeaderError();
  await host.executor.submit((tx) => {
    storeClock.reset(tx);
    runOnElected(tx, host, beginAttempt(tx, "onElected"));
  });
}

const aDefinition = rule(
  "the result of defineStore()",
  (value) => Array.isArray(Object(value).onElected) && "name" in Object(value),
);
const anEngine = withMethods(
  "an engine",
  "get",
  "range",
  "put",
  "delete",
  "snapshot",
  "restore",
  "close",
);

function checkArguments(
  definition: StoreDefinition,
  options: StoreNodeOptions,
  dependencies: StoreNodeDependencies,
): void {
  const call = "createStoreNode()";
  checkArgument(call, "definition", definition, aDefinition);
  checkArgument(call, "options", options, anObject);
  checkArgument(call, "options.engine", options.engine, optional(anEngine));
  checkArgument(call, "options.recordStacks", options.recordStacks, optional(boolean));
  if (options.worker !== false)
    checkArgument(call, "options.worker", options.worker, optional(anObject));
  checkArgument(call, "dependencies", dependencies, anObject);
  for (const name of ["wrapStateMachine", "runContained", "onEvent"] as const)
    checkArgument(call, `dependencies.${name}`, dependencies[name], optional(aFunction));
}
