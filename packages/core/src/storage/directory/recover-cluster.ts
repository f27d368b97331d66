import { aFunction, checkDependencies } from "@octopii/common";
import { type RaftRecoveryInfo, recoverRaftServer } from "@octopii/raft-server";
import type { ResolvedStorageDependencies } from "@octopii/raft-server/internal";
import { resolveStorageDependencies } from "@octopii/raft-server/internal";
import { CopyStore } from "../../files/disk/copy-store.ts";
import { PackStore } from "../../files/disk/pack-store.ts";
import { loadCertificates } from "../../network/certificates/certificate-files.ts";
import type { NodeDependencies } from "../../options/dependencies.ts";
import { resolveNodeOptions } from "../../options/resolve-options.ts";
import { decodeEnvelope } from "../../protocol/envelope.ts";
import { FileCatalog } from "../../replication/file-catalog.ts";
import { readCatalog } from "../../replication/snapshot-layout.ts";
import type { NodeOptions } from "../../types/node-options.ts";
import { createDirectoryOwner } from "./directory-owner.ts";

/**
 * The log that {@link recoverCluster} would keep from a stopped node. Among several surviving
 * nodes, choose the one with the highest `lastTerm`, then the highest `lastIndex`.
 */
export interface RecoveryInfo extends RaftRecoveryInfo {
  /** The names of the files that this log has stored, but of which the node has no copy, if any. */
  readonly missingFiles?: readonly string[];
}

/** The dependencies of the functions that work on the files of a stopped node. */
export type StorageDependencies = Pick<
  NodeDependencies,
  "fileSystem" | "clock" | "scheduler" | "random" | "logger" | "openLog"
>;

/**
 * Reports what {@link recoverCluster} would keep from a stopped node. Use it to choose among
 * surviving nodes.
 * @throws as {@link recoverCluster}.
 */
export function inspectNode(
  options: Partial<NodeOptions>,
  provided: StorageDependencies = {},
): Promise<RecoveryInfo> {
  return recoverNode(options, provided, { dryRun: true });
}

/**
 * Recovers a cluster that has permanently lost its quorum, by making this stopped node its only
 * member. The node keeps everything its log and snapshots still contain. Start it as usual
 * afterwards, and add other nodes with new IDs and empty directories. With `discovery`, the other
 * replicas keep their IDs: stop all of them, and empty their directories before they start again.
 *
 * A corrupt or quarantined log is repaired. The node keeps the entries up to the first gap that its
 * snapshot does not cover. The damaged files stay in the quarantine or in `log/repair-backup-N`.
 *
 * This breaks Raft's guarantees:
 * - Entries stored only on the lost disks are gone, even if they were acknowledged, and
 *   unacknowledged commands may take effect. A continuous backup may have them: unlike
 *   `octopii recover`, this function does not compare the node with it.
 * - Old members are rejected if they return, but a quorum of them would form a separate cluster.
 *   Make sure they never run again.
 *
 * The errors below leave the data unchanged. After any other failure, call this function again.
 * @returns The log that was kept.
 * @throws {CoreError} `CONFIGURATION_INVALID`.
 * @throws {RaftServerError} `DATA_DIRECTORY_MISMATCH`, or `LOG_MISSING` if the node never had a log
 *   or its quarantined files are unusable.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if the remaining data is unusable or a snapshot is
 *   corrupt.
 * @throws {WalrusError} if the log is locked by a running node.
 */
export function recoverCluster(
  options: Partial<NodeOptions>,
  provided: StorageDependencies = {},
): Promise<RecoveryInfo> {
  return recoverNode(options, provided, { dryRun: false });
}

/**
 * Validates the dependencies of `call`, and fills in the defaults.
 * @throws TypeError for an unknown or invalid dependency.
 */
export function readStorageDependencies(
  call: string,
  provided: StorageDependencies,
): ResolvedStorageDependencies {
  checkDependencies(call, provided, { openLog: aFunction });
  return resolveStorageDependencies(provided);
}

async function recoverNode(
  options: Partial<NodeOptions>,
  provided: StorageDependencies,
  { dryRun }: { dryRun: boolean },
): Promise<RecoveryInfo> {
  const dependencies = readStorageDependencies("Recovery", provided);
  const config = resolveNodeOptions(options as NodeOptions, null);
  const owner = createDirectoryOwner(await loadCertificates(config, dependencies.fileSystem));
  const { cluster, id, directory, logSegmentBytes } = config;
  let missingFiles: string[] = [];
  const inspectKept: typeof owner.inspectKept = async (snapshot, entries) => {
    const catalog = snapshot === null ? new FileCatalog() : await readCatalog(snapshot);
    for await (const { kind, index, data } of entries) {
      const envelope = kind === "command" ? decodeEnvelope(data) : null;
      if (envelope?.kind === "file") catalog.apply(index, envelope.entry);
    }
    const copies = new CopyStore({ directory, ...dependencies });
    const held = new Set(await copies.list());
    const packs = new PackStore(copies);
    await packs.load({ isReadOnly: true });
    missingFiles = catalog
      .listPublished()
      .filter(({ id }) => !held.has(id) && !packs.has(id) && !catalog.unsaved.has(id))
      .map(({ name }) => name);
  };
  const info = await recoverRaftServer(
    { cluster, id, directory, logSegmentBytes, owner: { ...owner, inspectKept }, dryRun },
    dependencies,
  );
  return missingFiles.length === 0 ? info : { ...info, missingFiles };
}
