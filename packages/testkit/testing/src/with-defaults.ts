import type { OptionTable, Rule } from "@octopii/interfaces";

/** Returns `table` with other defaults, so that options can amend an earlier configuration. */
export function withDefaults<Config>(
  table: OptionTable<Config>,
  defaults: Config,
): OptionTable<Config> {
  const entries = Object.entries<readonly [unknown, Rule]>(table);
  return Object.fromEntries(
    entries.map(([name, [, expects]]) => [name, [defaults[name as keyof Config], expects]]),
  ) as unknown as OptionTable<Config>;
}
