import { between, integer, OptionValidator, type Rules, withDefaults } from "@octopii/common";
import { createOptionsError } from "../errors.js";

/** The latency of an operation: `minMs` plus a roughly exponential delay with mean `meanMs`. */
export interface Latency {
  readonly minMs: number;
  readonly meanMs: number;
}

/** Options of a simulated disk. */
export interface DiskOptions {
  /** Default: 0.02 ms plus a mean of 0.06 ms, typical of a fast SSD. */
  readonly readLatency?: Latency;
  /** The latency of a write to the page cache. Default: 0.01 ms plus a mean of 0.03 ms. */
  readonly writeLatency?: Latency;
  /**
   * The latency of an fsync or a durable write. Default: 0.05 ms plus a mean of 0.15 ms, as
   * measured for fdatasync on NVMe.
   */
  readonly syncLatency?: Latency;
  /**
   * The latency of all other operations, such as open and rename. Default: 0.01 ms plus a mean of
   * 0.05 ms.
   */
  readonly metadataLatency?: Latency;
  /** The maximum total size of all files. Default: 1 TiB, which is effectively unlimited. */
  readonly capacityBytes?: number;
  /** The maximum number of open file handles. Default: 1,024, the usual soft limit. */
  readonly maxOpenFiles?: number;
}

/** {@link DiskOptions} with all defaults applied. */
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
