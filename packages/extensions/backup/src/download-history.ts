import { concatBytes } from "@octopii/common";
import { type Client, CoreError } from "@octopii/core";
import { historyMethod, type StorageDependencies } from "@octopii/core/internal";
import { openDestination } from "./open-destination.ts";

/** Keeps a name from the network inside the directory. */
const objectName = /^\d+\/(parts|snapshots|log)\/\d{16}[\w.-]*$/;

/**
 * Copies one member's snapshot and log to an empty directory, in which `replayBackup` can then
 * select any moment that they cover. The member takes no snapshot. Needs the `admin` role, and is
 * audited as a `backup`. The bytes of replicated files are not copied, so replay it with
 * `files: false`.
 * @throws {CoreError} `BACKUP_FAILED`, or as `Client.backup`.
 */
export async function downloadHistory(
  client: Client,
  directory: string,
  { signal }: { readonly signal?: AbortSignal | undefined } = {},
  provided: StorageDependencies = {},
): Promise<void> {
  const destination = await openDestination({ destination: directory }, provided);
  const options = { idempotent: true, ...(signal && { signal }) };
  // The stream has each object's bytes in pieces, and then its name. The head, which says where the
  // history ends, comes last. Its expected version is null, because the directory has none yet.
  const pieces: Uint8Array[] = [];
  for await (const item of client.stream(historyMethod, [], options)) {
    if (typeof item !== "string") pieces.push(item);
    else if (item === "head") await destination.putHead(concatBytes(pieces.splice(0)), null);
    else if (objectName.test(item)) await destination.put(item, concatBytes(pieces.splice(0)));
    else {
      const problem = `The node sent the invalid object name ${JSON.stringify(item)}. Use the same release as the node.`;
      throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", problem);
    }
  }
}
