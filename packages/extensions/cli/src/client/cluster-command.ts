import type { Client } from "@octopii/core";
import type { AdminClient } from "@octopii/store/admin";
import type { Command } from "commander";
import { parseSeconds } from "../command/argument-parsers.ts";
import type { Invocation } from "../command/command.ts";
import {
  addClientOptions,
  type ClientConfig,
  connect,
  connectAdminClient,
  loadClientConfig,
} from "../config/client-config.ts";
import type { CoordinationClient } from "./coordination-client.ts";
import { defaultTimeoutMs } from "./requests.ts";

/** A cluster client and the options shared by all commands that use one. */
export interface ClusterCall<Connection = Client> extends Invocation {
  readonly client: Connection;
  readonly config: ClientConfig;
  /** The value of `--timeout` in milliseconds, or undefined if the option was omitted. */
  readonly timeoutMs?: number | undefined;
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

/** Creates a client from the command's options, calls `run`, and closes the client. */
export function withCluster<Result>(
  invocation: Invocation,
  run: (call: ClusterCall) => Promise<Result>,
): Promise<Result> {
  return withClient(connect, invocation, run);
}

/** Like {@link withCluster}, with a client for any store. */
export function withAdmin<Result>(
  invocation: Invocation,
  run: (call: ClusterCall<AdminClient>) => Promise<Result>,
): Promise<Result> {
  return withClient(connectAdminClient, invocation, run);
}

/** Like {@link withCluster}, with the client that `open` creates. */
export async function withClient<Connection extends { close(): Promise<void> }, Result>(
  open: (config: ClientConfig, timeoutMs: number | undefined) => Promise<Connection>,
  invocation: Invocation,
  run: (call: ClusterCall<Connection>) => Promise<Result>,
): Promise<Result> {
  const { command } = invocation;
  const { timeout } = command.optsWithGlobals<{ timeout?: number }>();
  const timeoutMs = timeout && timeout * 1_000;
  const config = await loadClientConfig(command);
  const client = await open(config, timeoutMs);
  try {
    return await run({ ...invocation, client, config, timeoutMs });
  } finally {
    await client.close();
  }
}
