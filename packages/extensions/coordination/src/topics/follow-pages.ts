import type { LiveResult } from "@octopii/store";
import { getCaller } from "../module/operation.ts";
import type { FollowedPage, TopicTail } from "./topic-log.ts";
import type { TopicStart } from "./types.ts";

export const maxPageMessages = 1_000;

/**
 * Yields the stored messages page by page, and then waits for more. A live query of the topic's
 * tail signals new messages, which are fetched with ordinary queries at the reader's pace. A
 * restore causes a read too, whose page may be empty.
 */
export async function* followPages<Value>(
  id: string,
  store: object,
  start: TopicStart,
  signal: AbortSignal,
): AsyncGenerator<FollowedPage<Value>, void, void> {
  const read = getCaller(store, "queries", `${id}.follow`);
  let rest = start;
  let next = 0;
  let recoveryRevision: number | undefined;
  const readFrom = async (from: TopicStart) =>
    (await read({ ...from, limit: maxPageMessages }, { signal })) as FollowedPage<Value>;
  async function readPage(): Promise<FollowedPage<Value>> {
    let page = await readFrom(rest);
    // A restore has rolled a consumer's position back, so continue from there.
    const isRestored = page.recoveryRevision !== (recoveryRevision ?? page.recoveryRevision);
    if (isRestored && start.consumer !== undefined) page = await readFrom(start);
    ({ next, rest, recoveryRevision } = page);
    return page;
  }
  yield await readPage();
  const tails = getCaller(store, "live", `${id}.getTail`)(undefined, { signal });
  for await (const { result } of tails as AsyncIterable<LiveResult<TopicTail>>) {
    // After a restore, the read rejects if the reader has seen a message that was lost.
    if (result.recoveryRevision !== recoveryRevision) yield await readPage();
    while (next < result.end) yield await readPage();
  }
}
