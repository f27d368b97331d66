import type { FileSystem, Random, Scheduler, Transport } from "@octopii/interfaces";
import type { ProcessHold } from "@octopii/system";
import type { LiveSource } from "../protocol/open-live-query.ts";

/** A client's options and dependencies with their defaults, which all of its parts share. */
export interface ClientContext extends LiveSource {
  readonly transport: Transport;
  /** For the timers of a call, which may keep the process alive. */
  readonly scheduler: Scheduler;
  /** For the timers of connections, which outlast the calls. */
  readonly idleScheduler: Scheduler;
  /** The connections let the process exit, so each call that a program awaits must hold it. */
  readonly hold: ProcessHold;
  readonly random: Random;
  readonly fileSystem: FileSystem;
  readonly connectTimeoutMs: number;
  readonly maxEntryBytes: number;
}
