import {
  applyConfigurationChange,
  type Configuration,
  decodeConfiguration,
  decodeConfigurationChange,
  type MembershipOutcome,
  restoreMembership,
} from "../configuration/index.ts";
import type { Entry } from "../types.ts";

/** Returns the configuration after `entries`. Like a running node, it ignores invalid changes. */
export function replayMembership(initial: Configuration, entries: readonly Entry[]): Configuration {
  return entries.reduce((configuration, entry) => {
    const outcome = applyEntry(configuration, entry);
    return outcome?.accepted === true ? outcome.membership.configuration : configuration;
  }, initial);
}

function applyEntry(
  configuration: Configuration,
  { kind, index, data }: Entry,
): MembershipOutcome | null {
  if (kind === "bootstrap") {
    const decoded = decodeConfiguration(data);
    return decoded.accepted ? restoreMembership(decoded.value, index) : null;
  }
  const change = decodeConfigurationChange(data);
  const current = restoreMembership(configuration, index);
  if (!change.accepted || !current.accepted) return null;
  return applyConfigurationChange(current.membership, index, change.value);
}
