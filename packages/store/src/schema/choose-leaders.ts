import type { NodeId } from "@octopii/interfaces";
import type { Release } from "./release.js";
import { isMatching, type StoredSchema } from "./stored-schema.js";

/** A node's release, and the schema versions that it can migrate. */
export interface CodeReport extends Release {
  readonly id: NodeId;
  /** The oldest schema version from which the node has all migrations up to its own version. */
  readonly migratesFrom: number;
  /** Whether a migration has failed in this process since it last served. */
  readonly hasFailed: boolean;
  /** Whether it has caught up with a leader, and is neither recovering nor closing. */
  readonly isReady: boolean;
}

/**
 * Returns the voters that should lead, or none if no reachable voter can use the data. It prefers
 * those that can migrate to a version that a majority runs, then those that match the stored
 * version.
 * @param reports - One report from each reachable voter.
 * @param voters - The number of all voters, including unreachable ones.
 */
export function chooseLeaders(
  stored: StoredSchema,
  reports: readonly CodeReport[],
  voters: number,
): CodeReport[] {
  const newer = reports.filter(
    (one) => one.version > stored.version && one.migratesFrom <= stored.version,
  );
  const chooseUpgraders = (candidates: CodeReport[]): CodeReport[] => {
    const groups = candidates.map(({ version }) =>
      candidates.filter((one) => one.version === version),
    );
    const majority = groups.find((group) => group.length > voters / 2);
    // A migration that has started must finish, also if some of the new nodes are down.
    return majority ?? (stored.isMigrating ? candidates : []);
  };
  const preferences = [
    chooseUpgraders(newer.filter((one) => !one.hasFailed)),
    reports.filter((one) => isMatching(stored, one.version)),
    // As a last resort, use nodes whose migration has failed, because a retry may succeed.
    chooseUpgraders(newer),
  ];
  return preferences.find((choice) => choice.length > 0) ?? [];
}
