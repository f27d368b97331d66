import { getErrorCode, getErrorMessage } from "@octopii/common";
import { coordination, coordinationStore } from "@octopii/coordination";
import type { Logger } from "@octopii/interfaces";
import { defineStore, type StoreDefinition, type StoreNode } from "@octopii/store";
import { type Command, Option } from "commander";
import { integerParser, parseHttpAddress } from "./argument-parsers.js";
import { usageError } from "./command.js";
import { CliError } from "./errors.js";

/** The options that {@link addEtcdOptions} adds. */
export interface EtcdFlags {
  readonly etcd?: string;
  readonly etcdInsecure?: true;
  readonly etcdRetention?: number;
}

/** The store of `octopii node` with etcd's keys beside its own, and the server for them. */
export interface EtcdSupport {
  readonly definition: StoreDefinition;
  serve(node: StoreNode<StoreDefinition>, logger: Logger): Promise<{ close(): Promise<void> }>;
}

export function addEtcdOptions(command: Command): void {
  command
    .addOption(
      new Option("--etcd <address>", "PORT or HOST:PORT for the etcd API")
        .env("OCTOPII_ETCD")
        .argParser(parseHttpAddress),
    )
    .option("--etcd-insecure", "serve --etcd without TLS or authentication")
    .option(
      "--etcd-retention <seconds>",
      "compact older etcd revisions",
      integerParser(1, 31_536_000),
    );
}

/** Returns null without `--etcd`. The package is an optional peer, so it is loaded only here. */
export async function loadEtcd(flags: EtcdFlags): Promise<EtcdSupport | null> {
  const { etcd: address, etcdInsecure: insecure, etcdRetention } = flags;
  if (address === undefined && (insecure || etcdRetention))
    throw usageError("--etcd-insecure and --etcd-retention require --etcd");
  if (address === undefined) return null;
  const { etcd, serveEtcd } = await import("@octopii/etcd").catch((error: unknown) => {
    if (getErrorCode(error) !== "ERR_MODULE_NOT_FOUND") throw error;
    throw usageError("--etcd needs the package @octopii/etcd. Install it beside @octopii/cli");
  });
  const keys = etcd({ retentionMs: etcdRetention && etcdRetention * 1_000 });
  return {
    definition: defineStore({
      name: coordinationStore.name,
      include: [coordination(), keys],
      // Mark this definition as newer than the one without etcd. Otherwise a node started without
      // --etcd could count as newer code, become the leader, and reject every etcd write.
      release: 1,
    }),
    async serve(node, logger) {
      try {
        const server = await serveEtcd(node, { address, insecure }, { logger });
        logger.info({ url: server.url }, "etcd server started");
        return server;
      } catch (cause) {
        await node.close();
        const message = `Cannot serve the etcd API at ${address}: ${getErrorMessage(cause)}. Choose another --etcd.`;
        throw new CliError("OCTOPII_CLI_FAILED", message, { cause });
      }
    },
  };
}
