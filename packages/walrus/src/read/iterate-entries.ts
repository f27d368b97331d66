import { checkOptions } from "@octopii/common";
import { WalrusError } from "../errors.js";
import { readRules } from "../options.js";
import type { TopicIndex, TruncationLink } from "../state/topic-index.js";
import type { ReadOptions, WalrusEntry } from "../types.js";
import { batchLimits } from "./log-reader.js";
import type { TailSource } from "./tail-iterator.js";

/** The operations on one topic that {@link iterateEntries} uses. */
interface EntrySource extends Pick<TailSource, "read" | "bounds"> {
  readonly isDeleted: () => boolean;
  readonly getIndex: () => TopicIndex | undefined;
}

/**
 * Implements `Walrus.entries`. Like a tail, it discards read-ahead entries that a back truncation
 * removes. If the truncation removes a yielded entry, the following entries would belong to another
 * history of the topic. The caller does not expect an index to repeat, so the iteration fails.
 * @param bindTopic - called when the iteration starts.
 */
export async function* iterateEntries(
  bindTopic: () => EntrySource,
  topic: string,
  from: number,
  options: ReadOptions,
): AsyncGenerator<WalrusEntry> {
  checkOptions("entries()", options, readRules);
  const source = bindTopic();
  const { maxBytes } = options;
  let left = options.maxEntries ?? Number.POSITIVE_INFINITY;
  let next = from;
  while (left > 0) {
    const getEnd = followTruncations(source.getIndex()?.lastTruncation);
    const maxEntries = Math.min(left, batchLimits.maxEntries);
    const batch = await source.read(next, { maxEntries, maxBytes });
    for (const entry of batch) {
      if (entry.index >= getEnd()) break;
      yield entry;
      next++;
      left--;
    }
    // After a deletion, the next read rejects with its own error.
    if (left > 0 && next > from && getEnd() < next && !source.isDeleted())
      throw replacedError(topic, getEnd(), next, source.bounds().first);
    if (batch.length === 0) return;
  }
}

/** Returns a function that gives the lowest index that a truncation after `start` has removed. */
function followTruncations(start: TruncationLink | undefined): () => number {
  let link = start;
  let end = Number.POSITIVE_INFINITY;
  return () => {
    for (; link?.next; link = link.next.link) end = Math.min(end, link.next.end);
    return end;
  };
}

function replacedError(topic: string, index: number, from: number, first: number): WalrusError {
  const message = `Topic "${topic}" was truncated back to ${index} after entries() had yielded entry ${from - 1}. Leave the loop after your own truncation. Otherwise iterate again, or use tail(), which yields the replacements.`;
  return new WalrusError("OCTOPII_WALRUS_TRUNCATED", message, { details: { topic, from, first } });
}
