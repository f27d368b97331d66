import { getProfile, mixes, profiles } from "./profiles.ts";

const rotation = Object.values(profiles).filter(
  ({ service, isAsync, hasFiles }) =>
    isAsync || hasFiles || (service !== "keyValue" && service !== "typedMap"),
);

/**
 * Returns the name of the profile that a seed runs. A mix has five groups of profiles. The groups
 * take turns, and so do the profiles of each, which gives `typed` four seeds of every 15.
 * @param name - a profile or a mix.
 * @throws {RangeError} if it is neither.
 */
export function chooseProfile(name: string, seed: number): string {
  const keyValue = mixes.get(name);
  if (keyValue === undefined) return getProfile(name).name;
  const groups = [
    rotation.map((profile) => profile.name),
    ["typed", "directories", "server-directories"],
    [keyValue],
    ["typed"],
    ["server", "operator", "server-operator"],
  ];
  const group = groups[seed % groups.length] as string[];
  return group[Math.floor(seed / groups.length) % group.length] as string;
}
