import type { Arguments } from "./arguments.ts";
import type { Environment } from "./environment.ts";
import { MemoryStorage } from "./memory-storage.ts";
import type { LogLine } from "./printer.ts";
import { emptyConfiguration, type RaftCoreConfig } from "./raft.ts";
import { type NodeDependencies, type NodeSettings, ScenarioNode } from "./scenario-node.ts";
import { StateMachine } from "./state-machine.ts";

/** The options of `add-nodes` in etcd's scenarios. */
export const addNodesOptions: readonly string[] = [
  "voters",
  "learners",
  "inflight",
  "index",
  "content",
  "async-storage-writes",
  "prevote",
  "checkquorum",
  "max-committed-size-per-ready",
  "disable-conf-change-validation",
  "read-only",
  "confirm-changes",
  "step-down-on-removal",
];

/** Our scenarios also support initial members with an empty log, and limits in bytes. */
export const ownAddNodesOptions: readonly string[] = [
  ...addNodesOptions,
  "bootstrap",
  "append-bytes",
  "inflight-bytes",
  "uncommitted-bytes",
  "entry-bytes",
  "cache-bytes",
  "eager-appends",
];

/** The minimum election timeout. */
export const electionTicks = 3;
const unlimited = Number.MAX_SAFE_INTEGER;

/** Returns the defaults of etcd's scenarios: short timeouts, and no limits unless they are set. */
function coreOptions(args: Arguments): Partial<RaftCoreConfig> {
  const readOnly = args.text("read-only", "safe");
  if (readOnly !== "safe" && readOnly !== "lease-based")
    throw new Error(`invalid read-only option "${readOnly}"`);
  return {
    electionTicks,
    heartbeatTicks: 1,
    preVote: args.flag("prevote"),
    checkQuorum: args.flag("checkquorum"),
    leaseReads: readOnly === "lease-based",
    confirmChanges: args.flag("confirm-changes"),
    stepDownOnRemoval: args.flag("step-down-on-removal"),
    validateChanges: !args.flag("disable-conf-change-validation"),
    eagerCommits: true,
    maxInflightMessages: args.number("inflight", unlimited),
    maxEagerAppends: args.number("eager-appends", unlimited),
    maxAppendBytes: args.number("append-bytes", unlimited),
    maxInflightBytes: args.number("inflight-bytes", unlimited),
    maxUncommittedBytes: args.number("uncommitted-bytes", unlimited),
    maxEntryBytes: args.number("entry-bytes", args.number("uncommitted-bytes", unlimited)),
    maxCacheBytes: args.number("cache-bytes", unlimited),
    maxApplyBytes: unlimited,
  };
}

/**
 * Creates nodes that start from the same snapshot, or empty.
 * @param emulateEtcd - see {@link NodeSettings}. Also skips the lease that a node observes after it
 *   starts.
 */
export function addNodes(environment: Environment, args: Arguments, emulateEtcd: boolean): void {
  const options = coreOptions(args);
  const index = args.number("index", 0);
  const voters = [...args.list("voters"), ...args.list("bootstrap")];
  const configuration = { ...emptyConfiguration, voters, learners: args.list("learners") };
  const isBootstrapped =
    args.has("voters") || args.has("learners") || args.has("index") || args.has("content");
  if (isBootstrapped && index <= 1)
    throw new Error("index must be specified as > 1 due to bootstrap");
  for (let count = args.id(0); count > 0; count--) {
    const base = { index, term: isBootstrapped ? 1 : 0 };
    const storage = new MemoryStorage(base, { currentTerm: 0, votedFor: 0, commitIndex: index });
    const machine = new StateMachine({ ...base, configuration }, args.text("content", ""));
    const settings: NodeSettings = {
      id: environment.size + 1,
      isAsync: args.flag("async-storage-writes"),
      maxApplyBytes: args.number("max-committed-size-per-ready", unlimited),
      emulateEtcd,
      options,
    };
    const log = (line: LogLine): void => environment.printer.log(line);
    const dependencies = { storage, machine, random: environment.getRandom(settings.id), log };
    environment.put(
      emulateEtcd && options.leaseReads === true
        ? startWithExpiredLease(settings, dependencies)
        : new ScenarioNode(settings, dependencies),
    );
  }
}

/**
 * Creates a node and ticks until its startup lease expires, without reaching its election timeout.
 */
function startWithExpiredLease(
  settings: NodeSettings,
  dependencies: NodeDependencies,
): ScenarioNode {
  const { random } = dependencies;
  const { extraTicks } = random;
  random.extraTicks = electionTicks - 1;
  const node = new ScenarioNode(settings, dependencies);
  for (let ticks = electionTicks; ticks > 0; ticks--) node.tick();
  random.extraTicks = extraTicks;
  return node;
}
