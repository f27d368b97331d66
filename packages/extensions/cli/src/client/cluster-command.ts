import type { Client } from "@octopii/core";
import { isStoreError } from "@octopii/store";
import type { AdminClient } from "@octopii/store/admin";
import type { Command } from "commander";
import { parseSeconds } from "../command/argument-parsers.js";
import type { Io } from "../command/command.js";
import {
  addClientOptions,
  type ClientConfig,
  connect,
  connectAdminClient,
  connectStore,
  loadClientConfig,
} from "../config/client-config.js";
import { inputError } from "../errors.js";
import type { Output } from "../terminal/output.js";
import type { CoordinationClient } from "./coordination-client.js";
import { defaultTimeoutMs } from "./requests.js";

/** A cluster client and the options shared by all commands that use one. */
export interface ClusterCall<Connection = Client> extends Output {
  readonly client: Connection;
  readonly config: ClientConfig;
  /** The value of `--timeout` in milliseconds, or undefined if the option was omitted. */
  readonly timeoutMs?: number | undefined;
  readonly json: boolean;
}

interface Closable {
  close(): Promise<void>;
}

export type StoreCall = ClusterCall<CoordinationClient>;

/** Adds `--config` and its alternatives, `--timeout` and `--json`, for {@link withCluster}. */
export function addClusterOptions(command: Command, defaultMs: number = defaultTimeoutMs): Command {
  return addClientOptions(command)
    .option(
      "--timeout <seconds>",
      `how long to wait for the cluster (default: ${defaultMs / 1_000})`,
      parseSeconds,
    )
    .option("--json", "print the result as JSON");
}

/** Creates a client from the options of `command`, calls `run`, and closes the client. */
export function withCluster<Result>(
  command: Command,
  io: Io,
  run: (call: ClusterCall) => Promise<Result>,
): Promise<Result> {
  return withClient(connect, command, io, run);
}

/** Like {@link withCluster}, with a client for the store. */
export function withStore<Result>(
  command: Command,
  io: Io,
  run: (call: StoreCall) => Promise<Result>,
): Promise<Result> {
  return withClient(connectStore, command, io, run).catch(async (cause: unknown) => {
    if (!isStoreError(cause, "OCTOPII_STATE_MACHINE_MISMATCH")) throw cause;
    // This fails too if the cluster runs no store at all, which the first error explains.
    const store = await withAdmin(command, io, ({ client, timeoutMs }) =>
      client.describe(timeoutMs === undefined ? {} : { timeoutMs }),
    ).catch(() => Promise.reject(cause));
    const message = `This cluster runs the application "${store.name}", not the key-value store of "octopii node". Use "octopii data" to read and change its tables.`;
    throw inputError(message, { cause });
  });
}

/** Like {@link withCluster}, with a client for any store. */
export function withAdmin<Result>(
  command: Command,
  io: Io,
  run: (call: ClusterCall<AdminClient>) => Promise<Result>,
): Promise<Result> {
  return withClient(connectAdminClient, command, io, run);
}

/** Like {@link withCluster}, with the client that `open` creates. */
export async function withClient<Connection extends Closable, Result>(
  open: (config: ClientConfig, timeoutMs: number | undefined) => Promise<Connection>,
  command: Command,
  io: Io,
  run: (call: ClusterCall<Connection>) => Promise<Result>,
): Promise<Result> {
  const { timeout, json = false } = command.optsWithGlobals<{ timeout?: number; json?: boolean }>();
  const timeoutMs = timeout && timeout * 1_000;
  const config = await loadClientConfig(command);
  return closeAfter(open(config, timeoutMs), (client) =>
    run({ client, config, timeoutMs, json, io }),
  );
}

/** Calls `run` with a resource once it has opened, and then closes the resource. */
export async function closeAfter<Resource extends Closable, Result>(
  opening: Promise<Resource>,
  run: (resource: Resource) => Promise<Result>,
): Promise<Result> {
  const resource = await opening;
  try {
    return await run(resource);
  } finally {
    await resource.close();
  }
}
