import {
  type ConfigChangeError,
  emptyMembership,
  enterJoint,
  leaveJoint,
  type MemberProgress,
  type Membership,
  type MembershipOutcome,
  simpleChange,
} from "../../../packages/raft/src/configuration/index.ts";
import type { Directive } from "../data-driven.ts";
import { describeConfiguration } from "./describe.ts";
import { parseChanges } from "./interaction/arguments.ts";

/**
 * Creates the replay for a file of membership changes. The membership starts empty, and each
 * directive advances the last index by one.
 */
export function createMembershipReplay(): (directive: Directive) => string {
  let membership = emptyMembership;
  let entries = 0;
  return (directive) => {
    const outcome = applyDirective(directive, membership, entries++);
    if (!outcome.accepted) return describeRejection(outcome.rejection, directive.command);
    membership = outcome.membership;
    return [
      describeConfiguration(membership.configuration),
      ...membership.progress.map(describeProgress),
    ].join("\n");
  };
}

function applyDirective(
  directive: Directive,
  membership: Membership,
  lastIndex: number,
): MembershipOutcome {
  const { command, input } = directive;
  const autoLeave = readAutoLeave(directive);
  const changes = parseChanges(input);
  if (command === "simple") return simpleChange(membership, lastIndex, changes);
  if (command === "enter-joint") return enterJoint(membership, lastIndex, changes, autoLeave);
  if (command !== "leave-joint") throw new Error(`unknown command ${command}`);
  if (changes.length > 0) throw new Error("leave-joint takes no changes");
  return leaveJoint(membership, lastIndex);
}

function readAutoLeave({ command, args }: Directive): boolean {
  let autoLeave = false;
  for (const { key, values } of args) {
    const value = values.join();
    if (command !== "enter-joint" || key !== "autoleave" || !/^(true|false)$/.test(value))
      throw new Error(`unknown argument ${key}=${value}`);
    autoLeave = value === "true";
  }
  return autoLeave;
}

function describeProgress({ id, matchIndex, nextIndex, isLearner }: MemberProgress): string {
  return `${id}: StateProbe match=${matchIndex} next=${nextIndex}${isLearner ? " learner" : ""}`;
}

/** Returns etcd's error text. Other errors keep our own message, which fails the case. */
function describeRejection({ code, message }: ConfigChangeError, command: string): string {
  switch (code) {
    case "alreadyJoint":
      return command === "simple"
        ? "can't apply simple config change in joint config"
        : "config is already joint";
    case "notJoint":
      return "can't leave a non-joint config";
    case "noVotersYet":
      return "can't make a zero-voter config joint";
    case "noVotersLeft":
      return "removed all voters";
    case "jointRequired":
      return "more than one voter changed without entering joint config";
    default:
      return `${code}: ${message}`;
  }
}
