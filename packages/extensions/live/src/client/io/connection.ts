import type { Failure, Line, Query } from "../../protocol.ts";
import { type Endpoint, readEvents } from "./read-events.ts";

/** Queries by the ID of their subscription. */
export type Queries = ReadonlyMap<string, Query>;

/** An encoded result, or a failure. */
export type Update =
  { readonly result: string; readonly failure?: undefined } | { readonly failure: Failure };

/** The updates of one event. The latest results of one stream belong to one revision. */
export interface LiveEvent {
  readonly streamId: string;
  readonly updates: readonly (readonly [subscriptionId: string, Update])[];
}

/** The subscriptions that have the same path and input. */
interface MergedQuery {
  readonly query: Query;
  readonly ids: string[];
  /** The last result, which the server does not send again. */
  known: { readonly hash: string; readonly result: string } | undefined;
  /**
   * Whether a new query must wait for its answer before it replaces the stream. That holds if it
   * has a result, or if the previous stream left it unanswered, so new queries cannot starve it.
   * The server's timeouts limit the wait.
   */
  readonly isAwaited: boolean;
}

const minRetryMs = 250;
const maxRetryMs = 5_000;
/** How long a new query waits for the first event of a stream that has no awaited queries. */
const maxFirstEventMs = 1_000;

/**
 * Keeps one stream open for a changing set of subscriptions. An update reaches only those that
 * existed before its request was sent, so the first result of each is linearizable. Streams never
 * overlap, so results never go back.
 */
export class Connection {
  readonly #id = Math.random().toString(36);
  readonly #endpoint: Endpoint;
  readonly #deliver: (event: LiveEvent) => void;
  #wanted: Queries = new Map();
  #requested: Queries = new Map();
  #merged = new Map<string, MergedQuery>();
  #stream: AbortController | undefined;
  #streams = 0;
  /** The queries that have neither a result nor a failure in the current stream. */
  #unanswered = new Set<MergedQuery>();
  /** The time from which new queries may replace the stream, unless it has awaited ones. */
  #replaceableAt = 0;
  #failures = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #timerAt = Infinity;

  constructor(endpoint: Endpoint, deliver: (event: LiveEvent) => void) {
    this.#endpoint = endpoint;
    this.#deliver = deliver;
  }

  /** Replaces the subscriptions. A removed one stays in the stream until its result changes. */
  setQueries(wanted: Queries): void {
    this.#wanted = wanted;
    if (wanted.size === 0) this.close();
    else if ([...wanted.keys()].some((id) => !this.#requested.has(id))) this.#replace();
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#timerAt = Infinity;
    this.#stream?.abort();
    this.#stream = undefined;
    this.#requested = new Map();
    this.#unanswered = new Set();
    this.#replaceableAt = 0;
  }

  #replace(): void {
    if ([...this.#unanswered].some((one) => one.isAwaited && this.#isWanted(one))) return;
    this.#openAfter(this.#replaceableAt - performance.now());
  }

  #isWanted({ ids }: MergedQuery): boolean {
    return ids.some((id) => this.#wanted.has(id));
  }

  #openAfter(delayMs: number): void {
    const at = performance.now() + Math.max(delayMs, 0);
    if (at >= this.#timerAt) return;
    clearTimeout(this.#timer);
    this.#timerAt = at;
    this.#timer = setTimeout(() => void this.#open(), Math.max(delayMs, 0));
  }

  async #open(): Promise<void> {
    this.#merged = mergeQueries(this.#wanted, this.#merged, this.#unanswered);
    this.close();
    const stream = new AbortController();
    const streamId = `${this.#id}/${this.#streams++}`;
    this.#stream = stream;
    this.#requested = this.#wanted;
    const queries = [...this.#merged.values()];
    const listed = queries.map(({ query, known }) => (known ? [...query, known.hash] : query));
    const unanswered = new Set(queries);
    this.#unanswered = unanswered;
    this.#replaceableAt = performance.now() + maxFirstEventMs;
    const changes = new Map<MergedQuery, Update>();
    let [hasFailed, isRetrying] = [false, false];
    const retry = (): void => {
      if (isRetrying) return;
      isRetrying = true;
      const delayMs = Math.min(minRetryMs * 2 ** this.#failures++, maxRetryMs);
      this.#openAfter(delayMs * (0.5 + Math.random() / 2));
    };
    for await (const line of readEvents(this.#endpoint, [this.#id, ...listed], stream)) {
      if (this.#stream !== stream) return;
      if (line !== null) {
        recordLine(line, queries, changes);
        continue;
      }
      this.#replaceableAt = 0;
      for (const [query, { failure }] of changes) {
        const isFirst = unanswered.delete(query);
        if (failure) hasFailed ||= !failure.isFinal;
        else if (!isFirst && !this.#isWanted(query)) this.#replace();
      }
      // A retry replaces the stream, so it waits for the first results of the other queries.
      if (hasFailed && unanswered.size === 0) retry();
      else if (unanswered.size === 0) this.#failures = 0;
      this.setQueries(this.#wanted);
      const updates = [...changes].flatMap(([{ ids }, one]) => ids.map((id) => [id, one] as const));
      changes.clear();
      this.#deliver({ streamId, updates });
    }
    if (this.#stream === stream) retry();
  }
}

function mergeQueries(
  queries: Queries,
  previous: Map<string, MergedQuery>,
  unanswered: ReadonlySet<MergedQuery>,
): typeof previous {
  const merged = new Map<string, MergedQuery>();
  for (const [id, query] of queries) {
    const key = JSON.stringify(query);
    const last = previous.get(key);
    const isAwaited = last !== undefined && (last.known !== undefined || unanswered.has(last));
    const one = merged.get(key) ?? { query, ids: [], known: last?.known, isAwaited };
    merged.set(key, one);
    one.ids.push(id);
  }
  // The server refuses the last queries of a caller at its limit, so list the new ones last.
  return new Map([...merged].sort(([, a], [, b]) => Number(!a.known) - Number(!b.known)));
}

function recordLine(line: Line, queries: MergedQuery[], changes: Map<MergedQuery, Update>): void {
  const affected =
    "from" in line ? queries.slice(line.from) : queries.slice(line.index, line.index + 1);
  for (const query of affected) {
    if ("result" in line) query.known = line;
    // The next stream must not wait for a query that has failed by itself.
    else if ("failure" in line && "index" in line) query.known = undefined;
    const update = "failure" in line ? line : query.known;
    if (update) changes.set(query, update);
  }
}
