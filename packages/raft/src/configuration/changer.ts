import type { NodeId } from "@octopii/interfaces";
import { broken } from "../assert.js";
import type { Index } from "../types.js";
import {
  type ConfigurationChange,
  type MemberChange,
  routeOf,
  validateConfigurationChange,
} from "./change.js";
import { type Configuration, emptyConfiguration, isJoint, membersOf } from "./configuration.js";
import type { Membership, MembershipOutcome } from "./membership.js";
import { type ConfigChangeError, type ConfigChangeErrorCode, refuse } from "./refusal.js";
import { Roster } from "./roster.js";
import { checkSize, validateConfiguration } from "./validate.js";

/** The membership of a node that has neither bootstrapped nor joined a group. */
export const emptyMembership: Membership = { configuration: emptyConfiguration, progress: [] };

/**
 * Builds a membership with fresh progress records from a stored configuration.
 * @param lastIndex - the last index of the local log, where probing starts.
 */
export function restoreMembership(
  configuration: Configuration,
  lastIndex: Index,
): MembershipOutcome {
  const problem = validateConfiguration(configuration);
  if (problem !== null) return { accepted: false, rejection: problem };
  return finish(emptyMembership, new Roster({ configuration, progress: [] }), lastIndex);
}

/**
 * Applies the change of a committed entry according to its transition.
 * @param lastIndex - the last index of the local log, where probing of new members starts.
 */
export function applyConfigurationChange(
  membership: Membership,
  lastIndex: Index,
  change: ConfigurationChange,
): MembershipOutcome {
  const problem = validateConfigurationChange(change);
  if (problem !== null) return { accepted: false, rejection: problem };
  const route = routeOf(change);
  if (route.kind === "leaveJoint") return leaveJoint(membership, lastIndex);
  if (route.kind === "enterJoint")
    return enterJoint(membership, lastIndex, change.changes, route.autoLeave);
  return simpleChange(membership, lastIndex, change.changes);
}

/**
 * Changes the membership in one step. At most one voter may be added or removed, so that every old
 * majority overlaps every new one. Any number of learners may change. Source: thesis §4.1.
 */
export function simpleChange(
  membership: Membership,
  lastIndex: Index,
  changes: readonly MemberChange[],
): MembershipOutcome {
  const { configuration } = membership;
  const roster = takeApart(membership, changes);
  if (!(roster instanceof Roster)) return { accepted: false, rejection: roster };
  if (isJoint(configuration))
    return refused(
      "alreadyJoint",
      "Cannot make a simple change in a joint configuration: leave it first",
    );
  roster.perform(changes);
  if (!roster.hasVoters) return refusedNoVotersLeft();
  const outcome = finish(membership, roster, lastIndex);
  if (!outcome.accepted) return outcome;
  const changed = difference(configuration.voters, outcome.membership.configuration.voters);
  if (changed.length <= 1) return outcome;
  return refused(
    "jointRequired",
    `Cannot change ${changed.length} voters in one step: use a joint configuration, or change one at a time`,
    changed,
  );
}

/**
 * Enters a joint configuration, in which decisions need a majority of both the old and the new
 * voters. Any number of voters may change. Source: Raft §6, thesis §4.3.
 * @param autoLeave - the leader leaves it as soon as it is applied.
 */
export function enterJoint(
  membership: Membership,
  lastIndex: Index,
  changes: readonly MemberChange[],
  autoLeave: boolean,
): MembershipOutcome {
  const roster = takeApart(membership, changes);
  if (!(roster instanceof Roster)) return { accepted: false, rejection: roster };
  if (isJoint(membership.configuration))
    return refused("alreadyJoint", "The configuration is already joint: leave it first");
  if (!roster.hasVoters)
    return refused(
      "noVotersYet",
      "A configuration without voters cannot become joint: add the first voter on its own",
    );
  roster.splitVoters(autoLeave);
  roster.perform(changes);
  return roster.hasVoters ? finish(membership, roster, lastIndex) : refusedNoVotersLeft();
}

/**
 * Leaves the joint configuration. Only the incoming voters remain, and `learnersNext` become
 * learners.
 */
export function leaveJoint(membership: Membership, lastIndex: Index): MembershipOutcome {
  const roster = takeApart(membership, []);
  if (!(roster instanceof Roster)) return { accepted: false, rejection: roster };
  if (!isJoint(membership.configuration))
    return refused(
      "notJoint",
      "Cannot leave a joint configuration: the configuration is not joint",
    );
  roster.dropOutgoing();
  return finish(membership, roster, lastIndex);
}

/** Validates the membership and the steps, then returns a builder for the change. */
function takeApart(
  membership: Membership,
  changes: readonly MemberChange[],
): Roster | ConfigChangeError {
  const problem =
    validateConfiguration(membership.configuration) ??
    validateConfigurationChange({ transition: "auto", changes });
  if (problem !== null) return problem;
  const { configuration, progress } = membership;
  const members = membersOf(configuration);
  const matches = (id: NodeId, at: number): boolean =>
    progress[at]?.id === id && progress[at].isLearner === configuration.learners.includes(id);
  if (members.length === progress.length && members.every(matches)) return new Roster(membership);
  return refuse(
    "inconsistent",
    "The progress records do not match the configuration: restore the membership from the configuration",
  );
}

function finish(before: Membership, roster: Roster, lastIndex: Index): MembershipOutcome {
  if (!(Number.isSafeInteger(lastIndex) && lastIndex >= 0))
    broken(`invalid last index ${lastIndex}`);
  const membership = roster.toMembership(lastIndex);
  const excess = checkSize(membership.configuration);
  if (excess !== null) return { accepted: false, rejection: excess };
  const problem = validateConfiguration(membership.configuration);
  if (problem !== null) broken(`a change produced an invalid configuration: ${problem?.message}`);
  const kept = roster.keptMembers();
  const startOver = (progress: Membership["progress"]): NodeId[] =>
    progress.filter(({ id }) => !kept.has(id)).map(({ id }) => id);
  return {
    accepted: true,
    membership,
    added: startOver(membership.progress),
    removed: startOver(before.progress),
  };
}

/** The symmetric difference of two lists. */
function difference(some: readonly NodeId[], others: readonly NodeId[]): NodeId[] {
  return [
    ...some.filter((id) => !others.includes(id)),
    ...others.filter((id) => !some.includes(id)),
  ];
}

function refusedNoVotersLeft(): MembershipOutcome {
  return refused(
    "noVotersLeft",
    "The change would remove all voters: keep one, or add one in the same change",
  );
}

function refused(
  code: ConfigChangeErrorCode,
  message: string,
  nodes?: readonly NodeId[],
): MembershipOutcome {
  return { accepted: false, rejection: refuse(code, message, nodes) };
}
