import {
  between,
  integer,
  OptionValidator,
  oneOf,
  type Rules,
  rule,
  withDefaults,
} from "@octopii/common";
import { type DiskOptions, resolveDiskOptions } from "../disk/options.js";
import { createOptionsError } from "../errors.js";
import {
  type MemoryTransportLimits,
  memoryTransportDefaults,
  resolveMemoryTransportOptions,
} from "../memory-transport/options.js";
import { type LinkOptions, resolveLinkOptions } from "../network/options.js";
import type { Seed } from "../random/seeded-random.js";
import type { MicrotaskMode } from "./runner.js";
import type { TraceRecord } from "./trace.js";

/** Options of {@link createSimulation}. */
export interface SimulationOptions {
  /** Determines all random choices. */
  readonly seed: Seed;
  /** The default options of all links. */
  readonly network?: LinkOptions;
  /** The default options of all disks. */
  readonly disk?: DiskOptions;
  /** The default limits of all transports. */
  readonly transport?: MemoryTransportLimits;
  /** The initial wall time. Default: 1,767,225,600,000 (2026-01-01T00:00:00Z). */
  readonly startWallTime?: number;
  /** Called with each trace record. Default: none, which is fastest. */
  readonly traceSink?: (record: TraceRecord) => void;
  /**
   * How microtasks are run between events. `auto` uses V8's microtask checkpoint if available,
   * which is about ten times faster. `portable` uses one turn of the real event loop per event.
   * Both produce the same run. Default: `auto`.
   */
  readonly microtasks?: MicrotaskMode;
  /**
   * More events than this at one virtual instant are reported as a livelock. Default: 1,000,000.
   */
  readonly maxEventsPerInstant?: number;
}

/** The scalar {@link SimulationOptions}, with defaults applied. */
export interface SimulationConfig {
  readonly startWallTime: number;
  readonly microtasks: MicrotaskMode;
  readonly maxEventsPerInstant: number;
}

/** The defaults of {@link SimulationOptions}. */
export const simulationDefaults: SimulationConfig = {
  startWallTime: 1_767_225_600_000,
  microtasks: "auto",
  maxEventsPerInstant: 1_000_000,
};

const rules: Rules<SimulationConfig & { seed: Seed }> = {
  seed: rule(
    "a finite number or a string",
    (seed) => typeof seed === "string" || Number.isFinite(seed),
  ),
  startWallTime: between(0, 8.64e15),
  microtasks: oneOf("auto", "portable"),
  maxEventsPerInstant: integer(1, 2 ** 21),
};

/**
 * Applies the defaults and validates the options.
 * @throws {TestingError} `OCTOPII_TESTING_INVALID_OPTIONS`, listing every invalid option.
 */
export function resolveSimulationOptions(options: SimulationOptions): SimulationConfig {
  const config = withDefaults(simulationDefaults, options, { nullIsDefault: true });
  const { seed, network, disk, transport, traceSink } = options;
  new OptionValidator()
    .check({ seed, ...config }, rules)
    .rejectUnknown(options, { seed, network, disk, transport, traceSink, ...config })
    .include(
      () => resolveLinkOptions(network ?? {}),
      (name) => `network.${name}`,
    )
    .include(
      () => resolveDiskOptions(disk ?? {}),
      (name) => `disk.${name}`,
    )
    .include(
      () => resolveMemoryTransportOptions(transport ?? {}),
      (name) => `transport.${name}`,
    )
    .rejectUnknown(transport ?? {}, memoryTransportDefaults, "transport.")
    .throwIfInvalid("simulation", createOptionsError);
  return config;
}
