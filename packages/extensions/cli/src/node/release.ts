/**
 * Returns the `release` of the store that `octopii node` runs, which rises with the CLI's version.
 * @param version - Such as `1.2.3`. A suffix such as `-rc.1` is ignored.
 * @param hasEtcd - Ranks above every version, because a leader without `--etcd` would reject every
 *   etcd write.
 */
export function getNodeRelease(version: string, hasEtcd: boolean): number {
  const parts = [Number(hasEtcd) + 1, ...version.split(/[.+-]/, 3).map(Number)];
  return parts.reduce((release, part) => release * 10_000 + part);
}
