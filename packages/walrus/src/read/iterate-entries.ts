import { checkOptions } from "@octopii/common";
import { WalrusError } from "../errors.js";
import { readRules } from "../options.js";
import type { LiveCursor } from "../state/topic-index.js";
import type { ReadOptions, WalrusEntry } from "../types.js";
import { readDefaults } from "./log-reader.js";
import type { TailSource } from "./tail-iterator.js";

/** The operations on one topic that {@link iterateEntries} uses. */
interface EntrySource extends Pick<TailSource, "read" | "bounds" | "watch" | "unwatch"> {
  readonly isDeleted: () => boolean;
}

/** The lowest end that a truncation has given the topic. Entries below it were not replaced. */
class LowestEnd implements LiveCursor {
  #position = Number.POSITIVE_INFINITY;

  get position(): number {
    return this.#position;
  }

  /** A later front truncation must not raise the position, which would hide a back truncation. */
  set position(position: number) {
    this.#position = Math.min(this.#position, position);
  }

  reset(): void {
    this.#position = Number.POSITIVE_INFINITY;
  }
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
  const end = new LowestEnd();
  let left = options.maxEntries ?? Number.POSITIVE_INFINITY;
  let next = from;
  source.watch(end);
  try {
    while (left > 0) {
      // After a deletion, the read rejects with its own error.
      if (next > from && end.position < next && !source.isDeleted())
        throw replacedError(topic, end.position, next, source.bounds().first);
      end.reset();
      const maxEntries = Math.min(left, readDefaults.maxEntries);
      const batch = await source.read(next, { maxEntries, maxBytes });
      if (batch.length === 0) return;
      for (const entry of batch) {
        if (entry.index >= end.position) break;
        yield entry;
        next++;
        left--;
      }
    }
  } finally {
    source.unwatch(end);
  }
}

function replacedError(topic: string, index: number, from: number, first: number): WalrusError {
  const message = `Topic "${topic}" was truncated back to ${index} after entries() had yielded entry ${from - 1}. Iterate again, or use tail(), which yields the replacements.`;
  return new WalrusError("OCTOPII_WALRUS_TRUNCATED", message, { details: { topic, from, first } });
}
