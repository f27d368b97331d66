import {
  aFunction,
  anything,
  between,
  type OptionTable,
  OptionValidator,
  oneOf,
  optional,
  rule,
} from "@octopii/common";
import { type DiskOptions, diskTable } from "../disk/options.ts";
import { createOptionsError } from "../errors.ts";
import { type MemoryTransportLimits, transportTable } from "../memory-transport/options.ts";
import { type LinkOptions, linkTable } from "../network/options.ts";
import type { Seed } from "../random/seeded-random.ts";
import type { MicrotaskMode } from "./runner.ts";
import type { TraceRecord } from "./trace.ts";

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
   * Both produce the same run, unless the code waits for `process.nextTick`, as streams do. `auto`
   * runs those callbacks only every few thousand events. Default: `auto`.
   */
  readonly microtasks?: MicrotaskMode;
}

const aSeed = rule(
  "a finite number or a string",
  (seed) => typeof seed === "string" || Number.isFinite(seed),
);

type SimulationConfig = Required<Omit<SimulationOptions, "traceSink">> &
  Pick<SimulationOptions, "traceSink">;

const table: OptionTable<SimulationConfig> = {
  seed: [undefined, aSeed],
  network: [{}, anything],
  disk: [{}, anything],
  transport: [{}, anything],
  startWallTime: [1_767_225_600_000, between(0, 8.64e15)],
  traceSink: [undefined, optional(aFunction)],
  microtasks: ["auto", oneOf("auto", "portable")],
};

/**
 * Applies the defaults and validates the options.
 * @throws {TestingError} `OCTOPII_INVALID_ARGUMENT`, listing every invalid option.
 */
export function resolveSimulationOptions(options: SimulationOptions): SimulationConfig {
  const validator = new OptionValidator();
  const config = validator.resolve(table, options);
  validator.resolve(linkTable, config.network, "network.");
  validator.resolve(diskTable, config.disk, "disk.");
  validator.resolve(transportTable, config.transport, "transport.");
  validator.throwIfInvalid("simulation", createOptionsError);
  return config;
}
