import { checkOptions } from "@octopii/common";
import { truncatedError } from "../errors.ts";
import type { BoundTopic } from "../log-context.ts";
import { readRules } from "../options.ts";
import type { TruncationLink } from "../state/topic-index.ts";
import type { ReadOptions, WalrusEntry } from "../types.ts";
import { batchLimits } from "./log-reader.ts";

/**
 * Implements `Walrus.entries`. Like a tail, it discards read-ahead entries that a back truncation
 * removes. If the truncation removes a yielded entry, the following entries would belong to another
 * history of the topic. The caller does not expect an index to repeat, so the iteration fails.
 * @param bindTopic - called when the iteration starts.
 */
export async function* iterateEntries(
  bindTopic: () => BoundTopic,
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
    if (left > 0 && next > from && getEnd() < next && !source.isDeleted()) {
      const { name: topic } = source;
      const message = `Topic "${topic}" was truncated back to ${getEnd()} after entries() had yielded entry ${next - 1}. Leave the loop after your own truncation. Otherwise iterate again, or use tail(), which yields the replacements.`;
      throw truncatedError(message, { topic, from: next, first: source.getIndex()?.first ?? 1 });
    }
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
