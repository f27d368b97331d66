import { keepAliveMs, type LiveEvent, type Query, type Update } from "../../protocol.js";

/** The address of the handler, and the headers of each request. */
export interface Endpoint {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** Queries by the ID of their subscription. */
export type Queries = ReadonlyMap<string, Query>;

/** Also the time that a stream has for its first results before new queries replace it. */
const minRetryMs = 250;
const maxRetryMs = 5_000;
/** A retry replaces the stream, so it waits this long for the first results of other queries. */
const maxFirstResultMs = 15_000;
const maxSilenceMs = 3 * keepAliveMs;

/**
 * Keeps one stream open for a changing set of subscriptions. An update reaches only those that
 * existed before its request was sent, so the first result of each is linearizable.
 */
export class Connection {
  readonly #endpoint: Endpoint;
  readonly #deliver: (ids: string[], update: Update) => void;
  #wanted: Queries = new Map();
  #requested: Queries = new Map();
  #stream: AbortController | undefined;
  #openedAt = -Infinity;
  #failures = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #timerAt = Infinity;

  constructor(endpoint: Endpoint, deliver: (ids: string[], update: Update) => void) {
    this.#endpoint = endpoint;
    this.#deliver = deliver;
  }

  /** Replaces the subscriptions. The server drops removed ones with the next request. */
  setQueries(wanted: Queries): void {
    this.#wanted = wanted;
    if (wanted.size === 0) this.#close();
    else if ([...wanted.keys()].some((id) => !this.#requested.has(id))) this.#openAfter(0);
  }

  #close(): void {
    clearTimeout(this.#timer);
    this.#timerAt = Infinity;
    this.#stream?.abort();
    this.#stream = undefined;
    this.#requested = new Map();
  }

  #openAfter(delayMs: number): void {
    const now = performance.now();
    const at = Math.max(now + delayMs, this.#openedAt + minRetryMs);
    if (at >= this.#timerAt) return;
    clearTimeout(this.#timer);
    this.#timerAt = at;
    this.#timer = setTimeout(() => void this.#open(), at - now);
  }

  async #open(): Promise<void> {
    this.#close();
    const stream = new AbortController();
    this.#stream = stream;
    this.#openedAt = performance.now();
    this.#requested = this.#wanted;
    const groups = groupByQuery(this.#requested);
    const queries = groups.map(({ query }) => query);
    const unanswered = new Set(queries.keys());
    let [hasResult, hasFailed, isRetrying] = [false, false, false];
    const retry = (): void => {
      if (isRetrying) return;
      isRetrying = true;
      const delayMs = Math.min(minRetryMs * 2 ** this.#failures++, maxRetryMs);
      this.#openAfter(delayMs * (0.5 + Math.random() / 2));
    };
    try {
      for await (const event of readEvents(this.#endpoint, queries, stream)) {
        if (this.#stream !== stream) return;
        unanswered.delete(event.index);
        if ("result" in event) hasResult = true;
        else if (!event.failure.isFinal) hasFailed = true;
        if (hasFailed && unanswered.size === 0) retry();
        else if (hasFailed) this.#openAfter(maxFirstResultMs);
        this.#deliver(groups[event.index]?.ids ?? [], event);
      }
      if (!hasResult && !hasFailed) throw new Error("the stream ended without a result");
      if (this.#stream === stream && !hasFailed) this.#failures = 0;
    } catch (error) {
      if (this.#stream !== stream) return;
      if (hasResult && !hasFailed) this.#failures = 0;
      this.#deliver([...this.#requested.keys()], toDisconnect(this.#endpoint, error));
    }
    if (this.#stream === stream) retry();
  }
}

function groupByQuery(queries: Queries): { query: Query; ids: string[] }[] {
  const groups = new Map<string, { query: Query; ids: string[] }>();
  for (const [id, query] of queries) {
    const key = JSON.stringify(query);
    const group = groups.get(key) ?? { query, ids: [] };
    groups.set(key, group);
    group.ids.push(id);
  }
  return [...groups.values()];
}

function toDisconnect({ url }: Endpoint, error: unknown): Update {
  const { message: reason, cause: status } = Object(error);
  const message = `The request to ${url} failed: ${reason}`;
  // A middleware in front of the handler can refuse access too.
  if (status === 401 || status === 403)
    return {
      failure: { code: status === 401 ? "UNAUTHORIZED" : "FORBIDDEN", message, isFinal: true },
    };
  return { failure: { code: "DISCONNECTED", message, isFinal: false } };
}

/** Sends a request and yields its events. Aborts `stream` if the server stays silent. */
async function* readEvents(
  { url, headers }: Endpoint,
  queries: Query[],
  stream: AbortController,
): AsyncGenerator<LiveEvent> {
  const watch = () => setTimeout(() => stream.abort(new Error("it timed out")), maxSilenceMs);
  let watchdog = watch();
  try {
    const response = await fetch(url, {
      method: "POST",
      headers: { ...headers, "content-type": "application/json" },
      body: JSON.stringify(queries),
      signal: stream.signal,
    });
    const { ok, status, body } = response;
    if (!ok || !body)
      throw new Error(`${status} ${(await response.text()).slice(0, 200)}`, { cause: status });
    const reader = body.pipeThrough(new TextDecoderStream()).getReader();
    let unfinished = "";
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      clearTimeout(watchdog);
      watchdog = watch();
      const lines = chunk.value.split("\n");
      lines[0] = unfinished + lines[0];
      unfinished = lines.pop() ?? "";
      for (const line of lines) if (line.startsWith("data: ")) yield JSON.parse(line.slice(6));
    }
  } finally {
    clearTimeout(watchdog);
  }
}
