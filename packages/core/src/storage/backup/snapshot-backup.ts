import { emptyConfiguration } from "@octopii/raft";
import { chunkOverheadBytes, encodeSnapshotFile, memberGroup } from "@octopii/raft-server/internal";
import type { StateChecker } from "../../cluster/consistency/state-checker.ts";
import type { NodeParts } from "../../context/node-parts.ts";
import { maxCallTimeoutMs } from "../../protocol/retry.ts";
import type { FileCatalog } from "../../replication/file-catalog.ts";
import { readCatalog } from "../../replication/snapshot-layout.ts";
import type { BackupInfo, BackupMoment } from "../../types/backup.ts";
import { getExecutorHooks } from "../../types/executor-hooks.ts";
import { expectSpaceForSnapshot } from "../space/expect-space.ts";
import { encodeManifest, type Manifest } from "./backup-format.ts";

/** A backup that is being produced. The consumer must read `chunks` to the end or close it. */
export interface SnapshotBackup {
  readonly info: BackupInfo;
  readonly chunks: AsyncIterableIterator<Uint8Array>;
  readonly files: FileCatalog;
}

/**
 * The group of the snapshot storage that holds the temporary snapshots of backups. The node's own
 * snapshots are in `memberGroup`.
 */
export const copyGroup = 1;

/** Members exchange hashes once a second. */
export const confirmationTimeoutMs = 5_000;

/** Takes a snapshot of everything that has been applied, and returns its index. */
export async function takeSnapshot(
  node: NodeParts,
  signal: AbortSignal | undefined,
): Promise<number> {
  const { raft } = node.group;
  const { appliedIndex } = raft.status();
  // A large snapshot may take any time, so set no deadline. A hang is still noticed, because
  // `snapshotStallMs` limits each chunk and a slow `snapshot()` raises an alarm.
  const limits = { timeoutMs: maxCallTimeoutMs, ...(signal && { signal }) };
  await expectSpaceForSnapshot(node);
  let { index } = await raft.snapshot(limits);
  // If a snapshot was already running, the call returned that one, which may lack the last writes.
  while (index < appliedIndex) ({ index } = await raft.snapshot(limits));
  return index;
}

/**
 * Encodes one of the node's snapshots as a backup.
 * @param appendsFiles - Whether the caller appends the bytes of the published `files`.
 * @throws {RaftError} `SNAPSHOT_MISSING` if a newer one replaces it before the first chunk is read.
 */
export async function openSnapshotBackup(
  node: NodeParts,
  { index, time }: Pick<BackupMoment, "index" | "time">,
  appendsFiles = false,
  group: number = memberGroup,
): Promise<SnapshotBackup> {
  const { snapshots } = node;
  const listed = await snapshots.list(group);
  const fileBytes = await snapshots.getFileBytes(group, index);
  const metadata = listed.find((one) => one.index === index);
  if (metadata === undefined) throw new Error(`the snapshot at entry ${index} has been replaced`);
  const manifest = createManifest(node, time);
  const files = await readCatalog(snapshots.read(group, index));
  const first = encodeManifest(manifest, appendsFiles && files.count > 0);
  const info = { ...manifest, index, bytes: fileBytes + first.length + chunkOverheadBytes };
  return { info, chunks: encodeSnapshotFile(metadata, first, snapshots.read(group, index)), files };
}

/** Encodes the oldest state that the node's log continues as a backup. */
export async function openOldestSnapshot(
  node: NodeParts,
  time: number,
): Promise<{ index: number; chunks: AsyncIterable<Uint8Array> }> {
  const { group, snapshots } = node;
  const stored = await snapshots.list(memberGroup);
  const { compactedIndex } = group.raft.status();
  const empty = { index: 0, term: 0, configuration: emptyConfiguration };
  const [base] = [empty, ...stored]
    .filter(({ index }) => index >= compactedIndex)
    .sort((a, b) => a.index - b.index);
  if (base === undefined) throw new Error("its snapshot has just been replaced");
  const manifest = encodeManifest(createManifest(node, time));
  const state = base === empty ? getEmptyState() : snapshots.read(memberGroup, base.index);
  return { index: base.index, chunks: encodeSnapshotFile(base, manifest, state) };
}

function createManifest({ config, dependencies }: NodeParts, createdAt: number): Manifest {
  const { stateMachine } = dependencies;
  const manifest = { cluster: config.cluster, stateMachine: stateMachine.name ?? null, createdAt };
  return getExecutorHooks(stateMachine) ? { ...manifest, isTyped: true } : manifest;
}

/** A snapshot file needs a chunk of state, although the replay reads none at index 0. */
async function* getEmptyState(): AsyncGenerator<Uint8Array, void, void> {
  yield Uint8Array.of(0);
}

/**
 * Waits until a majority of the voters has reported the same hashes as this node at an index, so
 * that a diverged state is not backed up. The absence of the alarm `stateDiverged` is not enough:
 * it is raised only after the next exchange of hashes, and a restart clears it.
 * @returns False after a timeout.
 * @throws {CoreError} `UNAVAILABLE` if a majority has another state.
 */
export async function waitForConfirmation(
  { config, clock, group, stateChecker, retryTimers }: NodeParts & { stateChecker: StateChecker },
  index: number,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const deadline = clock.now() + confirmationTimeoutMs;
  for (;;) {
    group.expectMajorityState();
    if (stateChecker.isConfirmed(index)) return true;
    if (clock.now() >= deadline) return false;
    await retryTimers.sleep(config.tickMs, signal);
  }
}
