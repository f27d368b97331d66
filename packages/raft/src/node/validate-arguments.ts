import { isNodeId } from "../configuration/validate.js";
import { notANodeId } from "./call-errors.js";
import type { RaftNodeDependencies, RaftNodeIdentity } from "./node-dependencies.js";

/** The required methods of each dependency, checked at startup rather than on first use. */
const methods = {
  storage: ["load", "append", "read", "compact", "install"],
  network: ["send", "sendSnapshot", "attach"],
  stateMachine: ["apply"],
  snapshots: ["list", "create", "read", "removeBelow"],
} as const;
const lists = ["voters", "votersOutgoing", "learners", "learnersNext"] as const;

/**
 * Validates the arguments of `openRaftNode`, for callers without a type checker.
 * @throws TypeError or RangeError that names the problem and the remedy.
 */
export function validateArguments<Result>(
  identity: RaftNodeIdentity,
  dependencies: RaftNodeDependencies<Result>,
): void {
  const { id, group = 0, configuration } = identity;
  if (!isNodeId(id)) throw notANodeId(id);
  if (!Number.isSafeInteger(group) || group < 0)
    throw new RangeError(`Invalid group id ${String(group)}: ids are non-negative safe integers.`);
  const isComplete =
    lists.every((name) => Array.isArray(configuration?.[name])) &&
    typeof configuration.autoLeave === "boolean";
  if (!isComplete) {
    const remedy =
      "Pass { ...emptyConfiguration, voters: [1, 2, 3] } with the initial members' ids, or emptyConfiguration for a node that joins later.";
    throw new TypeError(`The node's configuration is missing or incomplete. ${remedy}`);
  }
  for (const [name, needed] of Object.entries(methods))
    validateDependency(name, dependencies?.[name as keyof typeof methods], needed);
  const { snapshot, restore } = dependencies.stateMachine;
  if (snapshot !== undefined && restore === undefined) {
    throw new TypeError(
      "The state machine has snapshot() but no restore(), so it could not restart after log compaction. Add restore().",
    );
  }
}

function validateDependency(
  name: string,
  dependency: object | undefined,
  needed: readonly string[],
): void {
  if (dependency === undefined && name === "snapshots") return;
  const missing = needed.filter(
    (method) =>
      typeof (dependency as Record<string, unknown> | null | undefined)?.[method] !== "function",
  );
  if (missing.length === 0) return;
  const what = dependency == null ? "is missing" : `has no ${missing.join(", ")}`;
  throw new TypeError(
    `The dependency ${name} ${what}. A node needs storage, network and stateMachine; @octopii/raft/conformance provides in-memory implementations.`,
  );
}
