import type { StorageDependencies } from "@octopii/core/internal";
import { resolveStorageDependencies } from "@octopii/raft-server/internal";
import { type DirectoryDependencies, DirectoryDestination } from "./directory-destination.ts";
import { type BackupKeys, withEncryption } from "./io/encryption.ts";
import { describeS3Url } from "./io/parse-s3-url.ts";
import { openS3Destination } from "./io/s3-destination.ts";
import { limitOperations } from "./limit-operations.ts";
import type { BackupDestination, BackupSource } from "./types.ts";

/** A source whose path may mean nothing to the user, such as a temporary copy. */
export interface LabelledSource extends BackupSource {
  /** Names the source in error messages. Default: its path or URL. */
  readonly label?: string | undefined;
}

/** Names a destination in a message, without the parts of a URL that might hold a secret. */
export function describeDestination({ destination, label }: LabelledSource): string {
  if (label !== undefined) return label;
  if (typeof destination !== "string") return "the destination";
  return destination.startsWith("s3://") ? describeS3Url(destination) : destination;
}

/**
 * Returns the storage that a source names, with timeouts, retries and encryption. Does not access
 * it yet. A request that fails rejects with a `DestinationError`; any other error of `get` means
 * that the object cannot be decrypted.
 * @param signal - Aborts all operations.
 * @throws {CoreError} `CONFIGURATION_INVALID` for an invalid URL or key, or a missing package.
 */
export async function openDestination(
  source: BackupSource & BackupKeys,
  provided: StorageDependencies &
    Pick<DirectoryDependencies, "expectSpace"> & { readonly onRetry?: (error: unknown) => void },
  signal: AbortSignal = new AbortController().signal,
): Promise<BackupDestination> {
  const dependencies = { ...provided, ...resolveStorageDependencies(provided) };
  let storage = source.destination;
  if (typeof storage === "string")
    storage = storage.startsWith("s3://")
      ? await openS3Destination(storage)
      : new DirectoryDestination(storage, dependencies);
  const { scheduler, onRetry } = dependencies;
  return withEncryption(limitOperations(storage, scheduler, signal, onRetry), source, signal);
}
