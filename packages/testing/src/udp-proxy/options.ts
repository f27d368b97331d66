import { integer, OptionValidator, withDefaults } from "@octopii/common";
import { createOptionsError } from "../options.js";
import type { Seed } from "../random/seeding.js";

/** What becomes of datagrams, of each alone. Shares are in a million, as in the simulated network. */
export interface UdpFaults {
  /** So many are lost. */
  readonly lossPerMillion: number;
  /** So many come twice. */
  readonly duplicatePerMillion: number;
  /** Of so many one byte is changed. */
  readonly corruptPerMillion: number;
  /** How long each takes at least, and at most, in milliseconds. One that takes longer is overtaken by those behind it. */
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
}

/** A perfect network. */
export const udpFaultDefaults: UdpFaults = {
  lossPerMillion: 0,
  duplicatePerMillion: 0,
  corruptPerMillion: 0,
  minDelayMs: 0,
  maxDelayMs: 0,
};

/** Options of {@link openUdpProxy}. */
export interface UdpProxyOptions extends Partial<UdpFaults> {
  /** Where datagrams go in the end: an IPv4 address and a port. */
  readonly target: string;
  /** What happens follows from it, and from the order in which datagrams come, which is the system's. */
  readonly seed: Seed;
}

/**
 * Applies the defaults and validates the options.
 * @throws {TestingError} `OCTOPII_TESTING_INVALID_OPTIONS`, listing every invalid option.
 */
export function resolveUdpFaults(
  given: Partial<UdpFaults>,
  before: UdpFaults = udpFaultDefaults,
): UdpFaults {
  const faults = withDefaults(before, given, { nullIsDefault: true });
  const perMillion = integer(0, 1_000_000);
  new OptionValidator()
    .check(faults, {
      lossPerMillion: perMillion,
      duplicatePerMillion: perMillion,
      corruptPerMillion: perMillion,
      minDelayMs: integer(0, 60_000),
      maxDelayMs: integer(faults.minDelayMs, 60_000),
    })
    .throwIfInvalid("UDP proxy", createOptionsError);
  return faults;
}
