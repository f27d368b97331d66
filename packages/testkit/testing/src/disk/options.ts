import { between, getDefaults, integer, isObject, resolveOptions, rule } from "@octopii/common";
import type { OptionTable } from "@octopii/interfaces";
import { createOptionsError } from "../errors.ts";
import { withDefaults } from "../with-defaults.ts";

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

const aLatency = rule("{ minMs, meanMs }, each from 0 to 3600000", (value) => {
  if (!isObject(value)) return false;
  const { minMs, meanMs } = value;
  return [minMs, meanMs].every(between(0, 3_600_000).accepts);
});

export const diskTable: OptionTable<DiskConfig> = {
  readLatency: [{ minMs: 0.02, meanMs: 0.06 }, aLatency],
  writeLatency: [{ minMs: 0.01, meanMs: 0.03 }, aLatency],
  syncLatency: [{ minMs: 0.05, meanMs: 0.15 }, aLatency],
  metadataLatency: [{ minMs: 0.01, meanMs: 0.05 }, aLatency],
  capacityBytes: [2 ** 40, integer(0)],
  maxOpenFiles: [1024, integer(1, 2 ** 31)],
};

/** The defaults of {@link DiskOptions}. */
export const diskDefaults: DiskConfig = getDefaults(diskTable);

/** Validates the options. Omitted ones keep their value in `base`, or else take their default. */
export function resolveDiskOptions(options: DiskOptions, base?: DiskConfig): DiskConfig {
  const table = base === undefined ? diskTable : withDefaults(diskTable, base);
  return resolveOptions("disk", table, options, createOptionsError);
}
