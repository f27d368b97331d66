import type { Clock, Logger, Scheduler } from "@octopii/interfaces";

/** The dependencies that most parts of a node share. */
export interface BaseDependencies {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}
