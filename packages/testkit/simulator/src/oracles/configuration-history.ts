import type { NodeId } from "@octopii/interfaces";
import type { Configuration, Index } from "@octopii/raft";
import { OracleViolation } from "./violation.ts";

/** A configuration and the index at which it took effect. */
export interface ActiveConfiguration {
  readonly index: Index;
  readonly configuration: Configuration;
}

/**
 * All configurations of a group in log order. Some node always applies a configuration before any
 * node applies the next, so the history has no gaps and each transition is checked when first seen.
 */
export class ConfigurationHistory {
  readonly #configurations: ActiveConfiguration[];

  constructor(initial: Configuration) {
    this.#configurations = [{ index: 0, configuration: initial }];
  }

  get initial(): ActiveConfiguration {
    return this.#configurations[0] as ActiveConfiguration;
  }

  get latest(): ActiveConfiguration {
    return this.#configurations[this.#configurations.length - 1] as ActiveConfiguration;
  }

  get changes(): number {
    return this.#configurations.length - 1;
  }

  /** Returns the configuration of a node that has applied everything up to `index`. */
  at(index: Index): ActiveConfiguration {
    let at = this.#configurations.length - 1;
    while ((this.#configurations[at] as ActiveConfiguration).index > index) at--;
    return this.#configurations[at] as ActiveConfiguration;
  }

  /** Returns the configuration in effect at `index` and all later ones. */
  since(index: Index): readonly ActiveConfiguration[] {
    return this.#configurations.slice(this.#configurations.indexOf(this.at(index)));
  }

  /** Records that `node` activated `configuration` at `index`, from its log or a snapshot. */
  activate(node: NodeId, index: Index, configuration: Configuration): ActiveConfiguration {
    const known = this.at(index);
    if (index > this.latest.index && !isSame(configuration, known.configuration)) {
      const problem = findTransitionProblem(known.configuration, configuration);
      if (problem !== null)
        throw new OracleViolation(
          "configuration",
          `node ${node} changed from ${show(known.configuration)} to ${show(configuration)} at index ${index}: ${problem}`,
        );
      this.#configurations.push({ index, configuration });
      return this.latest;
    }
    if (!isSame(configuration, known.configuration)) {
      throw new OracleViolation(
        "configuration",
        `node ${node} has ${show(configuration)} at index ${index}, but other nodes had ${show(known.configuration)}`,
      );
    }
    return known;
  }
}

export function isSame(a: Configuration, b: Configuration): boolean {
  return show(a) === show(b);
}

export function show({
  voters,
  votersOutgoing,
  learners,
  learnersNext,
  autoLeave,
}: Configuration): string {
  const outgoing =
    votersOutgoing.length === 0
      ? ""
      : ` and ${votersOutgoing.join(" ")}${autoLeave ? " (auto-leave)" : ""}`;
  const watching = learners.length === 0 ? "" : `, learners ${learners.join(" ")}`;
  const later = learnersNext.length === 0 ? "" : `, next learners ${learnersNext.join(" ")}`;
  return `[voters ${voters.join(" ")}${outgoing}${watching}${later}]`;
}

/**
 * Returns why the quorums of two consecutive configurations might not overlap, or null if they
 * must. Source: Raft §6, thesis §4.1 and §4.3.
 */
function findTransitionProblem(before: Configuration, after: Configuration): string | null {
  if (before.votersOutgoing.length > 0) {
    if (after.votersOutgoing.length > 0) return "the configuration was already joint";
    return isEqual(before.voters, after.voters)
      ? null
      : "leaving a joint configuration must keep its incoming voters";
  }
  if (after.votersOutgoing.length > 0) {
    return isEqual(before.voters, after.votersOutgoing)
      ? null
      : "the outgoing half must equal the previous voters";
  }
  const changed = [...before.voters, ...after.voters].filter(
    (id) => !before.voters.includes(id) || !after.voters.includes(id),
  );
  return changed.length <= 1 ? null : "more than one voter changed in one step";
}

export function isEqual(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id, at) => id === b[at]);
}
