import { integer, type OptionTable, OptionValidator, withDefaults } from "@octopii/common";
import { createOptionsError } from "../errors.js";
import type { Seed } from "../random/seeded-random.js";

/** The faults that the proxy applies to each datagram independently. All default to 0. */
export interface UdpFaults {
  /** Lost datagrams per million. */
  readonly lossPerMillion: number;
  /** Duplicated datagrams per million. */
  readonly duplicatePerMillion: number;
  /** Datagrams per million in which one byte is changed. */
  readonly corruptPerMillion: number;
  /**
   * The delay is uniform between `minDelayMs` and `maxDelayMs`. Unequal delays cause reordering.
   */
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
}

const perMillion = integer(0, 1_000_000);

const table: OptionTable<UdpFaults> = {
  lossPerMillion: [0, perMillion],
  duplicatePerMillion: [0, perMillion],
  corruptPerMillion: [0, perMillion],
  minDelayMs: [0, integer(0, 60_000)],
  maxDelayMs: [0, integer(0, 60_000)],
};

/** Options of {@link openUdpProxy}. */
export interface UdpProxyOptions extends Partial<UdpFaults> {
  /** The IPv4 `host:port` to forward datagrams to. */
  readonly target: string;
  /**
   * Seeds the faults. They also depend on the arrival order, which the operating system controls.
   */
  readonly seed: Seed;
}

/**
 * Applies the defaults and validates the options.
 * @throws {TestingError} `OCTOPII_INVALID_ARGUMENT`, listing every invalid option.
 */
export function resolveUdpFaults(given: Partial<UdpFaults>, before?: UdpFaults): UdpFaults {
  const validator = new OptionValidator();
  const faults = validator.applyDefaults(before ? withDefaults(table, before) : table, given);
  if (faults.maxDelayMs < faults.minDelayMs)
    validator.add("maxDelayMs", "must be at least minDelayMs");
  validator.throwIfInvalid("UDP proxy", createOptionsError);
  return faults;
}
