import { between, integer, OptionValidator, type Rules, withDefaults } from "@octopii/common";
import { createOptionsError } from "../options.js";

/** How long an operation takes: a minimum and, on top, an exponential-like share with a mean. Milliseconds. */
export interface Latency {
  readonly minMs: number;
  readonly meanMs: number;
}

/** Options of a simulated disk. */
export interface DiskOptions {
  /** Default 0.02 ms and 0.06 ms more on average: a read that a fast SSD serves. */
  readonly readLatency?: Latency;
  /** Into the page cache. Default 0.01 ms and 0.03 ms more on average. */
  readonly writeLatency?: Latency;
  /** To stable storage; durable writes take it too. Default 0.05 ms and 0.15 ms more on average, as measured for fdatasync on NVMe. */
  readonly syncLatency?: Latency;
  /** Of operations on names. Default 0.01 ms and 0.05 ms more on average. */
  readonly metadataLatency?: Latency;
  /** The bytes that all files may hold together. Default 1 TiB: never full. */
  readonly capacityBytes?: number;
  /** The handles that may be open at once. Default 1,024, the customary soft limit. */
  readonly maxOpenFiles?: number;
}

/** {@link DiskOptions}, complete. */
export type DiskConfig = Required<DiskOptions>;

/** The defaults of {@link DiskOptions}. */
export const diskDefaults: DiskConfig = {
  readLatency: { minMs: 0.02, meanMs: 0.06 },
  writeLatency: { minMs: 0.01, meanMs: 0.03 },
  syncLatency: { minMs: 0.05, meanMs: 0.15 },
  metadataLatency: { minMs: 0.01, meanMs: 0.05 },
  capacityBytes: 2 ** 40,
  maxOpenFiles: 1024,
};

const latencyRules: Rules<Latency> = {
  minMs: between(0, 3_600_000),
  meanMs: between(0, 3_600_000),
};

/**
 * Applies the defaults and validates the options.
 * @throws {TestingError} `OCTOPII_TESTING_INVALID_OPTIONS`, listing every invalid option.
 */
export function resolveDiskOptions(
  options: DiskOptions,
  base: DiskConfig = diskDefaults,
): DiskConfig {
  const config = withDefaults(base, options, { nullIsDefault: true });
  const validator = new OptionValidator().rejectUnknown(options, config);
  for (const name of ["readLatency", "writeLatency", "syncLatency", "metadataLatency"] as const)
    validator.check(config[name], latencyRules, `${name}.`);
  validator.check(config, { capacityBytes: integer(0), maxOpenFiles: integer(1, 2 ** 31) });
  validator.throwIfInvalid("disk", createOptionsError);
  return config;
}
