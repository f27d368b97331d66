import { isRejection } from "@octopii/store";
import { getCaller } from "../module/operation.ts";
import { followPages } from "./follow-pages.ts";
import type { TopicTail } from "./topic-log.ts";
import type { TopicEvent, TopicMessage } from "./types.ts";

/**
 * What an event's ID encodes. A restore also rolls back the rows that a page has loaded, even if it
 * loses no message. The offset alone would not show that, so the ID names the last restore too.
 */
interface Position {
  readonly recoveryRevision: number;
  /** The offset of the next message. */
  readonly from: number;
}

const formatId = ({ recoveryRevision, from }: Position): string => `${recoveryRevision}-${from}`;

function parseId(text: string): Position | undefined {
  const match = /^(\d{1,16})-(\d{1,16})$/.exec(text);
  const position = { recoveryRevision: Number(match?.[1]), from: Number(match?.[2]) };
  return Object.values(position).every(Number.isSafeInteger) ? position : undefined;
}

/**
 * Implements `Topic.events`.
 * @param signal - Ends it without an error.
 */
export async function* followEvents<Value>(
  id: string,
  store: object,
  lastEventId: string,
  filter: (value: Value) => boolean | Promise<boolean>,
  signal: AbortSignal,
): AsyncGenerator<TopicEvent<Value>, void, void> {
  async function* continueFrom(start: Position): AsyncGenerator<TopicEvent<Value>, void, void> {
    for await (const { offset, value } of followUntilGap<Value>(id, store, start, signal)) {
      // A filtered message also moves the ID, or a quiet feed would fall behind the retention.
      const event = { id: formatId({ ...start, from: offset + 1 }) };
      yield (await filter(value)) ? { ...event, data: value } : event;
    }
  }
  const getTail = getCaller(store, "queries", `${id}.getTail`);
  try {
    const resumed = parseId(lastEventId);
    if (resumed !== undefined) {
      // The HTML standard starts each response with an empty ID, which a keep-alive would record.
      yield { id: formatId(resumed) };
      yield* continueFrom(resumed);
    }
    while (!signal.aborted) {
      const { recoveryRevision, end } = (await getTail(undefined, { signal })) as TopicTail;
      const position = { recoveryRevision, from: end };
      yield { id: formatId(position), event: "reset", data: null };
      yield* continueFrom(position);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

/** Yields the messages from `start`, and ends at a restore, or if the next one is not stored. */
async function* followUntilGap<Value>(
  id: string,
  store: object,
  { recoveryRevision, from }: Position,
  signal: AbortSignal,
): AsyncGenerator<TopicMessage<Value>, void, void> {
  try {
    for await (const page of followPages<Value>(id, store, { from }, signal)) {
      if (page.recoveryRevision !== recoveryRevision) return;
      yield* page.messages;
    }
  } catch (error) {
    // A read rejects only with OFFSET_TRIMMED, OFFSET_AHEAD or OFFSET_LOST.
    if (!isRejection(error)) throw error;
  }
}
