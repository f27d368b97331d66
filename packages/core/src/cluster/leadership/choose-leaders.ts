import type { StoredVersion, VoterCode } from "../../types/rollout.ts";

/** Whether the state has exactly this version, and is not partly migrated to the next. */
export const isMatching = (stored: StoredVersion, version: number): boolean =>
  stored.version === version && stored.cursor === undefined;

/**
 * Returns the voters that should lead, or none if no reachable voter can use the state. It prefers
 * those that can migrate to a version that a majority runs, then those that match the stored
 * version. Either all of them have failed to migrate, or none.
 * @param reports - One report from each reachable voter.
 * @param voters - The number of all voters, including unreachable ones.
 */
export function chooseLeaders(
  stored: StoredVersion,
  reports: readonly VoterCode[],
  voters: number,
): VoterCode[] {
  const newer = reports.filter(
    (one) => one.version > stored.version && one.migratesFrom <= stored.version,
  );
  const chooseUpgraders = (candidates: VoterCode[]): VoterCode[] => {
    const groups = candidates.map(({ version }) =>
      candidates.filter((one) => one.version === version),
    );
    const majority = groups.find((group) => group.length > voters / 2);
    // Once a migration has started, the old code can no longer use the data. Waiting for a majority
    // would only prolong the outage, so any candidate may finish it.
    return majority ?? (stored.isMigrating ? candidates : []);
  };
  const isAble = (one: VoterCode): boolean => !one.hasFailed;
  const preferences = [
    chooseUpgraders(newer.filter(isAble)),
    reports.filter((one) => isMatching(stored, one.version) && isAble(one)),
    chooseUpgraders(newer).filter(isAble),
    // As a last resort, a node whose migration has failed leads, so that callers get its error.
    chooseUpgraders(newer),
  ];
  return preferences.find((choice) => choice.length > 0) ?? [];
}
