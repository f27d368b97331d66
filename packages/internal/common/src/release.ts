/** Only a definition's `version` and `release` decide which code is newer. */
export interface Release {
  readonly version: number;
  /** The definition's `release`, or 0 if it has none. */
  readonly number: number;
}

/** Whether `a` has a higher schema version than `b`, or the same one and a higher number. */
export function isNewer(
  a: { readonly [Key in keyof Release]?: number | undefined },
  b: Release,
): boolean {
  const { version = b.version, number = 0 } = a;
  return version === b.version ? number > b.number : version > b.version;
}

export const isSameRelease = (a: Release | undefined, b: Release): boolean =>
  a?.version === b.version && a.number === b.number;

/** A voter's release, and the schema versions that it can migrate. */
export interface VoterCode extends Release {
  readonly id: number;
  /** The oldest schema version from which the node has all migrations up to its own version. */
  readonly migratesFrom: number;
  /** Whether its last attempt to migrate has failed. */
  readonly hasFailed: boolean;
}

interface StoredVersion {
  readonly version: number;
  /** Set while the data is partly migrated to the next version. */
  readonly cursor?: unknown;
  /** Whether a migration has committed a step, and no leader has served since. */
  readonly isMigrating?: boolean | undefined;
}

/**
 * Returns the voters that should lead, or none if no reachable voter can use the data. It prefers
 * those that can migrate to a version that a majority runs, then those that match the stored
 * version.
 * @param reports - One report from each reachable voter.
 * @param voters - The number of all voters, including unreachable ones.
 */
export function chooseLeaders<Code extends VoterCode>(
  stored: StoredVersion,
  reports: readonly Code[],
  voters: number,
): Code[] {
  const newer = reports.filter(
    (one) => one.version > stored.version && one.migratesFrom <= stored.version,
  );
  const chooseUpgraders = (candidates: Code[]): Code[] => {
    const groups = candidates.map(({ version }) =>
      candidates.filter((one) => one.version === version),
    );
    const majority = groups.find((group) => group.length > voters / 2);
    // Once a migration has started, the old code can no longer use the data. Waiting for a majority
    // would only prolong the outage, so any candidate may finish it.
    return majority ?? (stored.isMigrating ? candidates : []);
  };
  const preferences = [
    chooseUpgraders(newer.filter((one) => !one.hasFailed)),
    reports.filter((one) => one.version === stored.version && stored.cursor === undefined),
    // As a last resort, use nodes whose migration has failed, because a retry may succeed.
    chooseUpgraders(newer),
  ];
  return preferences.find((choice) => choice.length > 0) ?? [];
}
