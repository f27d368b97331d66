import { anything, checkOptions, integer, OptionValidator, withDefaults } from "@octopii/common";

/**
 * Limits of a check. They are needed because the problem is NP-complete (Gibbons and Korach 1997).
 */
export interface LinearizabilityOptions {
  /**
   * Number of model steps after which a partition's verdict is `unknown`. 64 cache comparisons
   * count as one step. Limiting steps instead of time gives the same verdict on every machine. A
   * linearizable history needs about one step per operation. Default: 5,000,000 (a few seconds).
   */
  readonly maxStepsPerPartition?: number;
  /**
   * Size limit of the configuration cache for one partition, excluding the states themselves. The
   * cache briefly uses 25% more while it grows. When it is full, the search continues without
   * adding to it. Default: 256 MiB (a million configurations of 2,000 operations).
   */
  readonly maxCacheBytes?: number;
}

/** {@link LinearizabilityOptions} with every default filled in. */
export type LinearizabilityConfig = Readonly<Required<LinearizabilityOptions>>;

/** The defaults of {@link LinearizabilityOptions}. */
export const linearizabilityDefaults: LinearizabilityConfig = {
  maxStepsPerPartition: 5_000_000,
  maxCacheBytes: 256 * 1024 * 1024,
};

/**
 * Applies the defaults and validates the options.
 * @throws {RangeError} listing every invalid option.
 */
export function resolveLinearizabilityOptions(
  options: LinearizabilityOptions = {},
): LinearizabilityConfig {
  checkOptions(
    "checkLinearizability()",
    options as object,
    Object.fromEntries(Object.keys(linearizabilityDefaults).map((name) => [name, anything])),
  );
  const config = withDefaults(linearizabilityDefaults, options, { nullIsDefault: true });
  new OptionValidator()
    .check(config, { maxStepsPerPartition: integer(1), maxCacheBytes: integer(0, 2 ** 31) })
    .throwIfInvalid("linearizability");
  return config;
}
