import type { FileSystem } from "@octopii/interfaces";
import { memberGroup } from "@octopii/raft-server/internal";
import type { NodeContext } from "../../context/node-context.ts";
import type { NodeParts } from "../../context/node-parts.ts";
import { getMinFreeBytes } from "../../options/min-free-space.ts";
import { CoreError } from "../../types/errors.ts";

/** Kept free beside a snapshot or a rewritten log, because a full disk fails the next append. */
export const reservedBytes: number = 128 * 1024;

type Space = Awaited<ReturnType<NonNullable<FileSystem["getSpace"]>>>;

/** Returns null if the size is unknown. Some network file systems report a size of 0. */
export async function getSpace(
  { dependencies }: NodeContext,
  directory: string,
): Promise<Space | null> {
  const space = await dependencies.fileSystem.getSpace?.(directory).catch(() => undefined);
  return space?.totalBytes ? space : null;
}

export async function estimateSnapshotBytes({
  dependencies,
  group,
  snapshots,
}: NodeParts): Promise<number> {
  const { snapshotIndex } = group.raft.status();
  const lastBytes =
    snapshotIndex === 0 ? 0 : await snapshots.getFileBytes(memberGroup, snapshotIndex);
  return Math.max(lastBytes, dependencies.stateMachine.getDataBytes?.() ?? 0);
}

/** Whether another snapshot would still fit if the node kept its current one beside a new one. */
export async function hasSpaceForTwoSnapshots(node: NodeParts): Promise<boolean> {
  const { config } = node;
  const space = await getSpace(node, `${config.directory}/snapshots`);
  if (space === null) return true;
  const bytes = await estimateSnapshotBytes(node);
  return 2 * bytes + getMinFreeBytes(config, space.totalBytes) + reservedBytes <= space.freeBytes;
}

/**
 * A snapshot that filled the data volume would make the next append fail, which stops the node. A
 * snapshot may use part of `minFreeBytes`, so that small data can be backed up from a low disk.
 * @throws {CoreError} `BACKUP_FAILED`.
 */
export async function expectSpaceForSnapshot(
  node: NodeParts,
  purpose: "backup" | "purge" = "backup",
): Promise<void> {
  const { config } = node;
  const space = await getSpace(node, `${config.directory}/snapshots`);
  const { appliedIndex, snapshotIndex } = node.group.raft.status();
  if (space === null || snapshotIndex >= appliedIndex) return;
  const bytes = await estimateSnapshotBytes(node);
  const marginBytes = Math.min(bytes, getMinFreeBytes(config, space.totalBytes));
  const neededBytes = Math.ceil(bytes + marginBytes + reservedBytes);
  if (neededBytes <= space.freeBytes) return;
  const message = `Node ${config.id} needs ${neededBytes} free bytes in ${config.directory}/snapshots to take the snapshot for a ${purpose}, but has ${space.freeBytes}. Free disk space${purpose === "backup" ? ", or back up another member" : ""}.`;
  throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", message);
}

/** Throws unless a file of `bytes` fits into `directory` and leaves the node its `minFreeBytes`. */
export async function expectSpaceForFile(
  context: NodeContext,
  directory: string,
  bytes: number,
): Promise<void> {
  const space = await getSpace(context, directory);
  if (space === null) return;
  // The margin applies only on the data volumes. File systems have no portable identity, so compare
  // their sizes. Mistaking another one for the data volume only demands more free space.
  let isDataVolume = false;
  for (const folder of ["", "/log", "/snapshots"]) {
    const dataSpace = await getSpace(context, context.config.directory + folder);
    isDataVolume ||= dataSpace?.totalBytes === space.totalBytes;
  }
  const marginBytes = isDataVolume ? getMinFreeBytes(context.config, space.totalBytes) : 0;
  const neededBytes = Math.ceil(bytes + marginBytes);
  if (neededBytes > space.freeBytes)
    throw new Error(
      `it needs ${neededBytes} free bytes, but the file system has ${space.freeBytes}`,
    );
}
