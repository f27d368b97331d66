import { between, integer, OptionValidator, type Rules, withDefaults } from "@octopii/common";
import { createOptionsError } from "../errors.js";

/** The behaviour of a link, which is one direction between two hosts. */
export interface LinkOptions {
  /** The minimum delay. Default: 0.1 ms, typical of two machines in one rack. */
  readonly minDelayMs?: number;
  /** The mean of a roughly exponential extra delay, which causes reordering. Default: 0.2 ms. */
  readonly meanDelayMs?: number;
  /**
   * Lost messages per million. An integer, so that results are identical on every machine. Default:
   * 0.
   */
  readonly lossPerMillion?: number;
  /** Duplicated messages per million. Default: 0. */
  readonly duplicatePerMillion?: number;
  /** Larger messages are always dropped, as in an MTU black hole. Default: unlimited. */
  readonly maxPacketBytes?: number;
  /**
   * The bandwidth. Messages wait for their turn in an unlimited queue, as in an oversized router
   * buffer. Default: 0, which means unlimited.
   */
  readonly bytesPerSecond?: number;
}

/** {@link LinkOptions} with all defaults applied. */
export type LinkConfig = Required<LinkOptions>;

/** The defaults of {@link LinkOptions}. */
export const linkDefaults: LinkConfig = {
  minDelayMs: 0.1,
  meanDelayMs: 0.2,
  lossPerMillion: 0,
  duplicatePerMillion: 0,
  maxPacketBytes: Number.MAX_SAFE_INTEGER,
  bytesPerSecond: 0,
};

const rules: Rules<LinkConfig> = {
  minDelayMs: between(0, 3_600_000),
  meanDelayMs: between(0, 3_600_000),
  lossPerMillion: integer(0, 1_000_000),
  duplicatePerMillion: integer(0, 1_000_000),
  maxPacketBytes: integer(0),
  bytesPerSecond: integer(0),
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
