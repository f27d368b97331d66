import { concatBytes } from "@octopii/common";
import { type Client, CoreError, type StorageDependencies } from "@octopii/core";
import { historyMethod } from "@octopii/core/embedding";
import { resolveStorageDependencies } from "./dependencies.js";
import { openDestination } from "./open-destination.js";

/** Keeps a name from the network inside the directory. */
const objectName = /^(histories|\d+\/(parts|snapshots|log))\/\d{16}[\w.-]*$/;

/**
 * Copies one member's snapshot and log to an empty directory, in which `replayBackup` can then
 * select any moment that they cover. The member takes no snapshot. Needs the `admin` role, and is
 * audited as a `backup`.
 * @throws {CoreError} `BACKUP_FAILED`, or as `Client.backup`.
 */
export async function downloadHistory(
  client: Client,
  directory: string,
  { signal }: { readonly signal?: AbortSignal | undefined } = {},
  provided: StorageDependencies = {},
): Promise<void> {
  const dependencies = resolveStorageDependencies(provided);
  const destination = await openDestination({ destination: directory }, dependencies);
  const options = { idempotent: true, ...(signal && { signal }) };
  const pieces: Uint8Array[] = [];
  for await (const message of client.stream(historyMethod, [], options)) {
    if (typeof message !== "string") pieces.push(message);
    else if (objectName.test(message))
      await destination.put(message, concatBytes(pieces.splice(0)));
    else {
      const problem = `The node sent the invalid object name ${JSON.stringify(message)}. Use the same release as the node.`;
      throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", problem);
    }
  }
}
