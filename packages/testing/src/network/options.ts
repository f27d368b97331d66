import { between, integer, OptionValidator, type Rules, withDefaults } from "@octopii/common";
import { createOptionsError } from "../options.js";

/** How the network treats messages on one link, in one direction. */
export interface LinkOptions {
  /** The least a message takes, in milliseconds. Default 0.1 ms: two machines in one rack. */
  readonly minDelayMs?: number;
  /** What it takes on top, on average, exponential-like; what makes messages overtake each other. Default 0.2 ms. */
  readonly meanDelayMs?: number;
  /** So many in a million messages get lost. An integer, because a ratio must mean the same on every machine. Default 0. */
  readonly lossPerMillion?: number;
  /** So many in a million messages arrive twice. Default 0. */
  readonly duplicatePerMillion?: number;
  /** Larger messages are lost, always, as on a path whose MTU nobody was told of. Default: none is too large. */
  readonly maxPacketBytes?: number;
}

/** {@link LinkOptions}, complete. */
export type LinkConfig = Required<LinkOptions>;

/** The defaults of {@link LinkOptions}. */
export const linkDefaults: LinkConfig = {
  minDelayMs: 0.1,
  meanDelayMs: 0.2,
  lossPerMillion: 0,
  duplicatePerMillion: 0,
  maxPacketBytes: Number.MAX_SAFE_INTEGER,
};

const rules: Rules<LinkConfig> = {
  minDelayMs: between(0, 3_600_000),
  meanDelayMs: between(0, 3_600_000),
  lossPerMillion: integer(0, 1_000_000),
  duplicatePerMillion: integer(0, 1_000_000),
  maxPacketBytes: integer(0),
};

/**
 * Applies the defaults and validates the options.
 * @throws {TestingError} `OCTOPII_TESTING_INVALID_OPTIONS`, listing every invalid option.
 */
export function resolveLinkOptions(
  options: LinkOptions,
  base: LinkConfig = linkDefaults,
): LinkConfig {
  const config = withDefaults(base, options, { nullIsDefault: true });
  new OptionValidator()
    .rejectUnknown(options, config)
    .check(config, rules)
    .throwIfInvalid("link", createOptionsError);
  return config;
}
