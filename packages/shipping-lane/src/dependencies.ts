import type { Clock, Connection, FileSystem, Logger, Random, Scheduler } from "@octopii/interfaces";
import {
  createDefaultLogger,
  nodeFileSystem,
  systemClock,
  systemRandom,
  systemScheduler,
} from "@octopii/system";

/**
 * The dependencies of a shipping lane. Each defaults to the system implementation; tests and
 * simulations inject their own.
 */
export interface ShippingLaneDependencies {
  /** Reads the files to send and writes the received files. */
  readonly fileSystem?: FileSystem;
  /** Measures durations, the time since the last progress, and the age of partial files. */
  readonly clock?: Clock;
  /** Runs the no-progress timer. */
  readonly scheduler?: Scheduler;
  /** Generates transfer IDs and the names of partial files. */
  readonly random?: Random;
  /** Default: prints warnings and errors to stderr. */
  readonly logger?: Logger;
}

/** {@link ShippingLaneDependencies} after defaults. */
export type ResolvedDependencies = Readonly<Required<ShippingLaneDependencies>>;

/**
 * The part of a connection that transfers use. Each transfer has its own stream, so the connection
 * may carry other protocols too. The connection's owner passes incoming streams to the lane and
 * closes the connection.
 */
export type LaneConnection = Pick<Connection, "peer" | "openStream" | "closed">;

/** Replaces missing dependencies with their defaults. */
export function resolveDependencies(dependencies: ShippingLaneDependencies): ResolvedDependencies {
  return {
    fileSystem: dependencies.fileSystem ?? nodeFileSystem,
    clock: dependencies.clock ?? systemClock,
    scheduler: dependencies.scheduler ?? systemScheduler,
    random: dependencies.random ?? systemRandom,
    logger: dependencies.logger ?? createDefaultLogger(),
  };
}
