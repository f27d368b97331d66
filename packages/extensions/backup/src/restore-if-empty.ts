import { settlesWithin, sleep } from "@octopii/common";
import { CoreError, isCoreError } from "@octopii/core";
import type { BackupHost } from "@octopii/core/embedding";
import {
  type BackupHead,
  createHead,
  createId,
  encodeHead,
  fingerprintKey,
  renewalIntervalMs,
} from "./backup-head.js";
import { readHead } from "./backup-objects.js";
import { unreadableError } from "./list-backups.js";
import { describeDestination } from "./open-destination.js";
import type { BackupConfig } from "./options.js";
import { type ReplayInfo, replayBackup } from "./replay-backup.js";
import type { BackupDestination } from "./types.js";

/** A lease has expired if the head has not changed for this long, on the claimer's clock. */
const leaseMs = 3 * renewalIntervalMs;
const pollMs = 1_000;
/** How many earlier holders of the lease the head remembers. */
const maxDisplaced = 16;

interface Takeover {
  readonly host: BackupHost;
  readonly options: BackupConfig;
  readonly destination: BackupDestination;
  readonly signal: AbortSignal;
}

/**
 * Fills the empty data directory of a single node, if the destination's owner has opted in too.
 * Takes that node's lease before the download. It can be repeated after a crash.
 * @throws {CoreError} `BACKUP_FAILED` if another node has the lease, or as `replayBackup`.
 */
export async function restoreIfEmpty(takeover: Takeover): Promise<void> {
  const { host, options, signal } = takeover;
  const info = await host.restoreIfEmpty((path, stateDirectory) =>
    takeOver(takeover, path, stateDirectory).catch(async (cause: unknown) => {
      // The file is not encrypted, and "octopii restore" needs an empty directory.
      await host.dependencies.fileSystem.remove(path).catch(() => undefined);
      signal.throwIfAborted();
      throw isCoreError(cause) ? cause : unreadableError(options, cause);
    }),
  );
  if (info === null) return;
  const { history, createdAt: time, revision, problems } = info;
  const fields = { source: describeDestination(options), history, time, revision, problems };
  host.dependencies.logger.warn(fields, "Restored the data directory from the backup");
}

/** Takes the lease, and writes the newest state to `path`. Returns null if there is none. */
async function takeOver(
  takeover: Takeover,
  path: string,
  stateDirectory: string,
): Promise<ReplayInfo | null> {
  const { host, options, destination, signal } = takeover;
  const { fileSystem, random, scheduler, stateMachine } = host.dependencies;
  const found = await waitForLease(takeover);
  if (found === null) return null;
  let {
    version,
    head: { writes },
  } = found;
  const write = async (head: BackupHead): Promise<void> => {
    const next = await destination.putHead(encodeHead({ ...head, writes: ++writes }), version);
    if (next === null) throw heldError(takeover);
    version = next;
  };
  // The node's uploader adopts a head that has no cluster ID.
  const claim = {
    ...createHead(found.head, {
      history: createId(random),
      cluster: host.cluster,
      clusterId: 0,
      key: fingerprintKey(options.publicKey),
      lease: "held",
      writer: { nonce: 0, index: 0 },
    }),
    displaced: [...(found.head.displaced ?? []), found.head.clusterId].slice(-maxDisplaced),
  };
  await write(claim);
  if (claim.parent === null) return null;
  const { history } = claim.parent;
  const replay = { history, createStateMachine: () => stateMachine, signal, stateDirectory };
  const replaying = replayBackup(options, path, replay, { fileSystem, random, scheduler });
  const ended = replaying.catch(() => undefined);
  try {
    // The last renewal decides, so one that fails during the download is only repeated.
    while (!(await settlesWithin(ended, renewalIntervalMs, scheduler)))
      await write(claim).catch(() => undefined);
    const info = await replaying;
    await write(claim);
    return info;
  } catch (error) {
    // A node that cannot restore must not lock out the owner.
    await write(found.head).catch(() => undefined);
    throw error;
  }
}

/** Returns the head once its lease is released or has expired, or null if it offers no lease. */
async function waitForLease(takeover: Takeover): ReturnType<typeof readHead> {
  const { host, options, destination, signal } = takeover;
  const { clock, scheduler, fileSystem, logger } = host.dependencies;
  const source = describeDestination(options);
  // A volume that is not mounted must not look like a backup without data.
  if (typeof options.destination === "string" && !options.destination.includes("://"))
    await fileSystem.stat(options.destination, { mayHang: true });
  const first = await readHead(destination);
  if (!first?.head.lease || first.head.cluster !== host.cluster) {
    logger.warn({ source }, "Found no backup of a single node with restoreIfEmpty");
    return null;
  }
  if (first.head.lease === "released") return first;
  logger.warn({ source, leaseMs }, "Waiting for the backup's lease to expire");
  for (const expiresAt = clock.now() + leaseMs; clock.now() < expiresAt; ) {
    await sleep(scheduler, pollMs, signal);
    const found = await readHead(destination);
    if (found?.head.lease === "released") return found;
    if (found?.version !== first.version) throw heldError(takeover);
  }
  return first;
}

function heldError({ host, options }: Takeover): CoreError {
  const path = describeDestination(options);
  const message = `Node ${host.id} does not restore from ${path}, because another node is running with it. Stop that node first, or give this one its own destination.`;
  return new CoreError("OCTOPII_CORE_BACKUP_FAILED", message, { details: { path } });
}
