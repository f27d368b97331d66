import { defaultMaxEntryBytes, getErrorCode, getErrorMessage } from "@octopii/common";
import { coordination, coordinationStore } from "@octopii/coordination";
import type { Logger } from "@octopii/interfaces";
import { defineStore, type StoreDefinition, type StoreNode } from "@octopii/store";
import type { Command } from "commander";
import { usageError } from "../command/command.js";
import { type EtcdSettings, etcdFields, etcdOptions } from "../config/etcd-settings.js";
import { CliError } from "../errors.js";

/** The options that {@link addEtcdOptions} adds. */
export interface EtcdFlags extends EtcdSettings {
  /** Only a flag, so that no stray variable can turn off TLS. */
  readonly etcdInsecure?: true;
}

/** The part of a log entry that `@octopii/etcd` may need to delete one key of a lease. */
const entryBytesPerKey = 1_600;

/** The store of `octopii node` with etcd's keys beside its own, and the server for them. */
export interface EtcdSupport {
  readonly definition: StoreDefinition;
  serve(node: StoreNode<StoreDefinition>, logger: Logger): Promise<{ close(): Promise<void> }>;
}

export function addEtcdOptions(command: Command): void {
  for (const option of etcdOptions) command.addOption(option);
  command.option("--etcd-insecure", "serve --etcd without TLS or authentication");
}

/** Returns null without `--etcd`. The package is an optional peer, so it is loaded only here. */
export async function loadEtcd(
  flags: EtcdFlags,
  maxEntryBytes: number = defaultMaxEntryBytes,
): Promise<EtcdSupport | null> {
  const { etcd: address, etcdInsecure: insecure, etcdRetention, advertiseClientUrls } = flags;
  const { etcdMaxRequestBytes: maxRequestBytes, etcdMaxBufferedBytes: maxBufferedBytes } = flags;
  if (address === undefined && (insecure || etcdFields.some((name) => name in flags)))
    throw usageError("--advertise-client-urls and the --etcd-* options require --etcd");
  if (address === undefined) return null;
  const fittingKeys = Math.max(1, Math.floor(maxEntryBytes / entryBytesPerKey));
  const { etcdMaxTxnKeys: maxTxnKeys = Math.min(10_000, fittingKeys) } = flags;
  if (maxTxnKeys > fittingKeys)
    throw usageError(
      `A lease with ${maxTxnKeys} keys cannot expire in one log entry. Lower --etcd-max-txn-keys, or set maxEntryBytes to ${maxTxnKeys * entryBytesPerKey} on every node`,
    );
  const { etcd, serveEtcd } = await import("@octopii/etcd").catch((error: unknown) => {
    if (getErrorCode(error) !== "ERR_MODULE_NOT_FOUND") throw error;
    throw usageError('--etcd needs the package @octopii/etcd. Run "npm install @octopii/etcd"');
  });
  const keys = etcd({
    maxTxnKeys,
    maxTxnOps: flags.etcdMaxTxnOps,
    retentionMs: etcdRetention && etcdRetention * 1_000,
  });
  return {
    definition: defineStore({
      name: coordinationStore.name,
      include: [coordination(), keys],
    }),
    async serve(node, logger) {
      try {
        const limits = { maxRequestBytes, maxBufferedBytes };
        const options = { address, insecure, advertiseClientUrls, ...limits };
        const server = await serveEtcd(node, options, { logger });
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
