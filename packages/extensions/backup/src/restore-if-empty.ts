import { ifMissing, settlesWithin, sleep } from "@octopii/common";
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
import { putHistory, readHead } from "./backup-objects.js";
import { unreadableError } from "./list-backups.js";
import { describeDestination } from "./open-destination.js";
import type { BackupConfig } from "./options.js";
import { replayBackup } from "./replay-backup.js";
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
  await host.restoreIfEmpty((path, stateDirectory, storageId) =>
    takeOver(takeover, path, stateDirectory, storageId).catch(async (cause: unknown) => {
      // The file is not encrypted, and "octopii restore" needs an empty directory.
      const { fileSystem, logger } = host.dependencies;
      await fileSystem
        .remove(path)
        .catch(ifMissing(undefined))
        .catch((error: unknown) =>
          logger.warn({ path, error }, "Failed to delete a replayed backup"),
        );
      signal.throwIfAborted();
      throw isCoreError(cause) ? cause : unreadableError(options, cause);
    }),
  );
}

/** Takes the lease for the data directory `holder`, and writes the newest state to `path`. */
async function takeOver(
  takeover: Takeover,
  path: string,
  stateDirectory: string,
  holder: number,
): Promise<"written" | "empty" | "none"> {
  const { host, options, destination, signal } = takeover;
  const { fileSystem, random, scheduler, stateMachine, logger } = host.dependencies;
  const found = await waitForLease(takeover);
  if (found === null) return "none";
  let { version } = found;
  let { writes } = found.head;
  const write = async (head: BackupHead): Promise<void> => {
    const next = await destination.putHead(encodeHead({ ...head, writes: ++writes }), version);
    if (next === null) throw heldError(takeover);
    version = next;
  };
  // The holder's uploader fills in the cluster ID.
  const claim = {
    ...createHead(found.head, {
      history: createId(random),
      cluster: host.cluster,
      clusterId: 0,
      holder,
      key: fingerprintKey(options.publicKey),
      lease: "held",
    }),
    displaced: [...(found.head.displaced ?? []), found.head.holder ?? 0].slice(-maxDisplaced),
  };
  if (found.head.last !== 0) await putHistory(destination, found.head);
  await write(claim);
  if (claim.parent === null) return "empty";
  const { history } = claim.parent;
  const replay = { history, createStateMachine: () => stateMachine, signal, stateDirectory };
  const replaying = replayBackup(options, path, replay, { fileSystem, random, scheduler });
  const ended = replaying.catch(() => undefined);
  try {
    // The last renewal decides, so one that fails during the download is only repeated.
    while (!(await settlesWithin(ended, renewalIntervalMs, scheduler)))
      await write(claim).catch(() => undefined);
    const { createdAt: time, revision, problems } = await replaying;
    await write(claim);
    const fields = { source: describeDestination(options), history, time, revision, problems };
    logger.warn(fields, "Restoring the data directory from the backup");
    return "written";
  } catch (error) {
    // A node that cannot restore must not lock out the owner.
    await write(found.head).catch((cause: unknown) =>
      logger.warn({ error: cause }, "Failed to give the backup's lease back"),
    );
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
