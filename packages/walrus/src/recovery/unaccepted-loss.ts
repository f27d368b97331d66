import { WalrusError } from "../errors.ts";
import { readBytes, withFile } from "../files.ts";
import { unacceptedLossName } from "../format/format.ts";
import type { LogDirectory } from "./directory.ts";

/** Where a repair lost entries, or may have. It blocks reads until the operator accepts it. */
export interface UnacceptedLoss {
  /** For each topic, its places: the ascending indexes before which entries may have been lost. */
  readonly places: ReadonlyMap<string, readonly number[]>;
  /** Whether whole topics, or their names, may be lost. */
  readonly mayLackTopics: boolean;
}

export function encodeLoss({ places, mayLackTopics }: UnacceptedLoss): Uint8Array {
  return Buffer.from(JSON.stringify({ places: [...places], mayLackTopics }));
}

/** Returns null if the log has no unaccepted loss. A malformed file blocks every topic. */
export async function readLoss(log: LogDirectory): Promise<UnacceptedLoss | null> {
  if (!log.contents.hasUnacceptedLoss) return null;
  const path = `${log.directory}/${unacceptedLossName}`;
  const bytes = await withFile(log.fileSystem, path, (file, size) =>
    readBytes(file, size, 0, path),
  );
  try {
    const { places, mayLackTopics } = JSON.parse(new TextDecoder().decode(bytes));
    return { places: new Map([...places]), mayLackTopics: mayLackTopics !== false };
  } catch {
    return { places: new Map(), mayLackTopics: true };
  }
}

/**
 * Returns the indexes before which a topic may have lost entries. If whole topics may be lost, an
 * unlisted topic could be one of them, and must not read as empty. It gets the highest possible
 * index, which blocks every read.
 */
export function getPlaces(loss: UnacceptedLoss | null, topic: string): readonly number[] {
  return loss?.places.get(topic) ?? (loss?.mayLackTopics ? [Number.MAX_SAFE_INTEGER] : []);
}

/** Throws unless a read of the entries from `from` upward starts after the topic's last place. */
export function checkNoLoss(loss: UnacceptedLoss | null, topic: string, from: number): void {
  const place = getPlaces(loss, topic).at(-1);
  if (place === undefined || from > place) return;
  const message = `Topic ${topic} may have lost entries in a repair; see report.json in the log's repair-backup folder. Restore a backup, or close the log and accept the loss with "octopii wal repair --accept-loss" or the acceptLoss option of repairWalrus().`;
  throw new WalrusError("OCTOPII_WALRUS_DATA_LOSS", message, { details: { topic } });
}
