import { isNodeId } from "../configuration/validate.js";
import type { RaftNodeDependencies, RaftNodeIdentity } from "./node-ports.js";
import { notANodeId } from "./refusals.js";

/**
 * What each port must have, so that a part which is missing is named at the start and not when it
 * is first needed.
 */
const methods = {
  storage: ["load", "append", "read", "compact", "install"],
  network: ["send", "sendSnapshot", "attach"],
  stateMachine: ["apply"],
  snapshots: ["list", "create", "read", "removeBelow"],
} as const;
const lists = ["voters", "votersOutgoing", "learners", "learnersNext"] as const;

/**
 * For those whom no type checker helps. @throws TypeError, RangeError for what no node can be
 * opened with, with the remedy.
 */
export function refuseMisuse<Result>(
  identity: RaftNodeIdentity,
  ports: RaftNodeDependencies<Result>,
): void {
  const { id, group = 0, configuration } = identity;
  if (!isNodeId(id)) throw notANodeId(id);
  if (!Number.isSafeInteger(group) || group < 0)
    throw new RangeError(`${String(group)} is no group id: ids are safe integers from 0 on.`);
  const isWhole =
    lists.every((name) => Array.isArray(configuration?.[name])) &&
    typeof configuration.autoLeave === "boolean";
  if (!isWhole) {
    const remedy =
      "Give { ...emptyConfiguration, voters: [1, 2, 3] } with the founders' ids, or emptyConfiguration to a node that joins later.";
    throw new TypeError(`The node's configuration is missing, or not whole. ${remedy}`);
  }
  for (const [name, needed] of Object.entries(methods))
    refusePort(name, ports?.[name as keyof typeof methods], needed);
  const { snapshot, restore } = ports.stateMachine;
  if (snapshot !== undefined && restore === undefined) {
    throw new TypeError(
      "The state machine has a snapshot method and no restore: once its log is compacted it could never start again. Add it.",
    );
  }
}

function refusePort(name: string, port: object | undefined, needed: readonly string[]): void {
  if (port === undefined && name === "snapshots") return;
  const missing = needed.filter(
    (method) =>
      typeof (port as Record<string, unknown> | null | undefined)?.[method] !== "function",
  );
  if (missing.length === 0) return;
  const what = port == null ? "is missing" : `has no ${missing.join(", ")}`;
  throw new TypeError(
    `The port ${name} ${what}. A node needs storage, network and stateMachine; @octopii/raft/conformance has them in memory.`,
  );
}
