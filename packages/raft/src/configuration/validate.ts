import { isObject } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { type ConfigChangeError, createChangeError } from "./change-error.ts";
import {
  type Configuration,
  isJoint,
  maxConfigurationMembers,
  memberLists,
} from "./configuration.ts";

/** Whether `id` is a valid node id: a safe integer above 0. */
export function isNodeId(id: number): boolean {
  return Number.isSafeInteger(id) && id > 0;
}

/** Whether `value` can identify a data directory: a safe integer above 0. */
export function isStorageId(value: unknown): boolean {
  return typeof value === "number" && Number.isSafeInteger(value) && value > 0;
}

/**
 * Checks that the lists of a configuration are valid and consistent with each other.
 * @returns null if it is valid, as {@link emptyConfiguration} is, otherwise the first problem.
 */
export function findConfigurationError(configuration: Configuration): ConfigChangeError | null {
  for (const name of memberLists) {
    const problem = findListError(configuration, name);
    if (problem !== null) return problem;
  }
  return (
    findSizeError(configuration) ??
    findOverlapError(configuration) ??
    findPhaseError(configuration) ??
    findStorageIdError(configuration)
  );
}

/** Rejects a configuration with more than {@link maxConfigurationMembers} members. */
export function findSizeError(configuration: Configuration): ConfigChangeError | null {
  const { voters, votersOutgoing, learners } = configuration;
  const members = new Set([...voters, ...votersOutgoing, ...learners]).size;
  return members > maxConfigurationMembers ? tooManyMembers(members) : null;
}

function tooManyMembers(members: number): ConfigChangeError {
  return createChangeError(
    "tooLarge",
    `The configuration has ${members} members, but at most ${maxConfigurationMembers} are allowed: remove some`,
  );
}

function findListError(
  configuration: Configuration,
  name: (typeof memberLists)[number],
): ConfigChangeError | null {
  const ids = configuration[name];
  if (ids.length > maxConfigurationMembers) return tooManyMembers(ids.length);
  let previous = 0;
  for (const id of ids) {
    if (!isNodeId(id))
      return createChangeError(
        "invalid",
        `Invalid node id ${id} in ${name}: ids are safe integers above 0`,
      );
    if (id <= previous)
      return createChangeError(
        "invalid",
        `${name} must be ascending without duplicates, but ${id} follows ${previous}`,
      );
    previous = id;
  }
  return null;
}

function findOverlapError(configuration: Configuration): ConfigChangeError | null {
  const { voters, votersOutgoing, learners, learnersNext } = configuration;
  return (
    rejectIfAny(intersect(learners, voters), "are both voters and learners") ??
    rejectIfAny(intersect(learners, votersOutgoing), "are both learners and outgoing voters") ??
    rejectIfAny(intersect(learnersNext, voters), "are in learnersNext but are incoming voters") ??
    rejectIfAny(
      learnersNext.filter((id) => !votersOutgoing.includes(id)),
      "are in learnersNext but are not outgoing voters",
    )
  );
}

function findPhaseError(configuration: Configuration): ConfigChangeError | null {
  const { voters, votersOutgoing, learners, autoLeave } = configuration;
  if (voters.length === 0 && votersOutgoing.length + learners.length > 0) {
    return createChangeError("invalid", "A non-empty configuration must have at least one voter");
  }
  if (autoLeave && !isJoint(configuration))
    return createChangeError("invalid", "autoLeave requires a joint configuration");
  return null;
}

function findStorageIdError(configuration: Configuration): ConfigChangeError | null {
  const { storageIds } = configuration;
  if (storageIds === undefined) return null;
  const members = new Set(memberLists.flatMap((name) => configuration[name].map(String)));
  const isValid =
    isObject(storageIds) &&
    Object.entries(storageIds).every(
      ([id, value]) => members.has(id) && (value === 0 || isStorageId(value)),
    );
  return isValid
    ? null
    : createChangeError("invalid", "storageIds must map members to non-negative safe integers");
}

function intersect(some: readonly NodeId[], others: readonly NodeId[]): NodeId[] {
  return some.filter((id) => others.includes(id));
}

function rejectIfAny(nodes: readonly NodeId[], problem: string): ConfigChangeError | null {
  return nodes.length === 0
    ? null
    : createChangeError(
        "invalid",
        `Inconsistent configuration: nodes ${nodes.join(", ")} ${problem}`,
      );
}
