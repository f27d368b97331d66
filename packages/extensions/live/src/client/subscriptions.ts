import { maxInputLength, type Query } from "../protocol.ts";
import { Connection, type LiveEvent, type Update } from "./io/connection.ts";
import type { Endpoint } from "./io/read-events.ts";
import { Tab } from "./io/tab.ts";
import { watchVisibility } from "./io/visibility.ts";
import { type LiveState, toLiveState } from "./live-state.ts";

interface Subscription {
  readonly query: Query;
  readonly listener: (state: LiveState) => void;
  /** Whether the page shows a result of it, so that the others must not advance without it. */
  isShown: boolean;
  /** The consecutive streams in which it failed while other queries had results. */
  failures: number;
  /** The encoded result or the error code that the listener received last. */
  last?: string;
}

/** A page waits for this many attempts of a query that fails alone. They take a few seconds. */
const maxFailures = 4;

/** The subscriptions of one client. They advance together, and pause while the page is hidden. */
export class Subscriptions {
  readonly #endpoint: Endpoint;
  readonly #all = new Map<string, Subscription>();
  /** The latest update of each subscription in the stream `#streamId`. */
  readonly #updates = new Map<string, Update>();
  #streamId = "";
  #nextId = 0;
  #source: Tab | Connection | undefined;
  #stopWatching: (() => void) | undefined;
  #isScheduled = false;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** Returns a function that ends the subscription. Never calls `listener` synchronously. */
  add(query: Query, listener: Subscription["listener"], isShown = false): () => void {
    const [path, input] = query;
    // The server would refuse the request of all tabs.
    if (input.length > maxInputLength)
      throw new RangeError(
        `The input of ${path} exceeds ${maxInputLength} characters. Store it in a row, and pass that row's key.`,
      );
    const id = String(this.#nextId++);
    this.#all.set(id, { query, listener, isShown, failures: 0 });
    this.#scheduleUpdate();
    return () => this.#remove(id);
  }

  /**
   * Returns the first result, and does not retry. It shares no stream, because a server may use one
   * client for the requests of different users.
   */
  async fetchOnce(query: Query): Promise<{ result: unknown }> {
    const { url } = this.#endpoint;
    if (!URL.canParse(url))
      throw new TypeError(
        `A server cannot fetch the live query ${query[0]} from the relative URL ${url}. Prefetch its result, or give createLiveClient() an absolute URL.`,
      );
    const update = await new Promise<Update>((resolve) => {
      const connection = new Connection(this.#endpoint, ({ updates: [first] }) => {
        if (!first) return;
        connection.close();
        resolve(first[1]);
      });
      connection.setQueries(new Map([["", query]]));
    });
    const { result, error } = toLiveState(update);
    if (error) throw error;
    return { result };
  }

  #remove(id: string): void {
    this.#updates.delete(id);
    if (this.#all.delete(id)) this.#scheduleUpdate();
  }

  #scheduleUpdate(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      if (this.#all.size === 0) {
        this.#stopWatching?.();
        this.#stopWatching = undefined;
        this.#setActive(false);
      } else if (this.#stopWatching) this.#announce();
      else this.#stopWatching = watchVisibility((isVisible) => this.#setActive(isVisible));
      // A removed subscription may have held the others back.
      this.#deliver();
    });
  }

  /** A browser throttles or freezes a hidden tab, so such a tab must not hold the stream. */
  #setActive(isActive: boolean): void {
    if (isActive) {
      // A function may return other credentials in each tab.
      const Source = typeof this.#endpoint.headers === "function" ? Connection : Tab;
      this.#source ??= new Source(this.#endpoint, (event) => this.#receive(event));
      return this.#announce();
    }
    this.#source?.close();
    this.#source = undefined;
  }

  #announce(): void {
    this.#source?.setQueries(new Map([...this.#all].map(([id, { query }]) => [id, query])));
  }

  #receive({ streamId, updates }: LiveEvent): void {
    if (streamId !== this.#streamId) this.#endStream();
    this.#streamId = streamId;
    for (const [id, update] of updates) if (this.#all.has(id)) this.#updates.set(id, update);
    this.#deliver();
  }

  /** Forgets the updates of a replaced stream, and stops waiting for queries that keep failing. */
  #endStream(): void {
    const hadResult = [...this.#updates.values()].some(({ failure }) => !failure);
    for (const [id, update] of hadResult ? this.#updates : []) {
      const subscription = this.#all.get(id) as Subscription;
      subscription.failures = update.failure ? subscription.failures + 1 : 0;
      const isTooLate = subscription.failures >= maxFailures || update.failure?.code === "TIMEOUT";
      if (!subscription.isShown || !isTooLate) continue;
      subscription.isShown = false;
      notify(subscription, toLiveState(update, true));
    }
    this.#updates.clear();
  }

  /** Delivers results only if each shown query has one in this stream, or a final failure. */
  #deliver(): void {
    const shown = [...this.#all].flatMap(([id, one]) =>
      one.isShown ? [this.#updates.get(id)] : [],
    );
    const outage = shown.find((update) => update?.failure?.isFinal === false);
    const isPaused = outage !== undefined || shown.includes(undefined);
    for (const [id, subscription] of [...this.#all]) {
      const own = this.#updates.get(id);
      const update = isPaused && !own?.failure ? outage : own;
      if (update === undefined || !this.#all.has(id)) continue;
      const text = update.failure ? update.failure.code : update.result;
      if (update.failure?.isFinal) this.#remove(id);
      else if (subscription.last === text) continue;
      subscription.last = text;
      subscription.isShown ||= !update.failure;
      notify(subscription, toLiveState(update));
    }
  }
}

/** Reports an error of the listener as uncaught, without failing the stream that others share. */
function notify({ listener }: Subscription, state: LiveState): void {
  try {
    listener(state);
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
