import type { FileSystem, Random, Scheduler, Transport } from "@octopii/interfaces";
import type { LiveSource } from "../protocol/open-live-query.ts";

/** A client's options and dependencies with their defaults, which all of its parts share. */
export interface ClientContext extends LiveSource {
  readonly transport: Transport;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly fileSystem: FileSystem;
  readonly connectTimeoutMs: number;
  readonly maxEntryBytes: number;
}
