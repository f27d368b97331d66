import { decodeValue, maxInputLength, type Query, type Update } from "../protocol.js";
import type { Endpoint } from "./io/connection.js";
import { Tab } from "./io/tab.js";
import { watchVisibility } from "./io/visibility.js";
import { LiveError, type LiveState } from "./live-state.js";

interface Subscription {
  readonly query: Query;
  readonly listener: (state: LiveState) => void;
  /** Null until the tab has announced the subscription. */
  id: string | null;
  revision: number;
  /** The encoded result or the error code that the listener received last. */
  last?: string;
}

/** The subscriptions of one client. They pause while the page is hidden. */
export class Subscriptions {
  readonly #endpoint: Endpoint;
  readonly #all = new Set<Subscription>();
  #byId = new Map<string, Subscription>();
  #nextId = 0;
  #tab: Tab | undefined;
  #stopWatching: (() => void) | undefined;
  #isScheduled = false;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** Returns a function that ends the subscription. Never calls `listener` synchronously. */
  add(query: Query, listener: Subscription["listener"]): () => void {
    const [path, input] = query;
    // The server would refuse the request of all tabs.
    if (input.length > maxInputLength)
      throw new RangeError(
        `The input of ${path} exceeds ${maxInputLength} characters. Store it in a row, and pass that row's key.`,
      );
    const subscription = { query, listener, id: null, revision: 0 };
    this.#all.add(subscription);
    this.#scheduleUpdate();
    return () => this.#remove(subscription);
  }

  #remove(subscription: Subscription): void {
    if (this.#all.delete(subscription)) this.#scheduleUpdate();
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
    });
  }

  /** A browser throttles or freezes a hidden tab, so such a tab must not hold the stream. */
  #setActive(isActive: boolean): void {
    if (isActive) {
      this.#tab ??= new Tab(this.#endpoint, (ids, update) => {
        for (const id of ids) this.#deliver(id, update);
      });
      return this.#announce();
    }
    this.#tab?.close();
    this.#tab = undefined;
    this.#byId.clear();
    for (const subscription of this.#all) subscription.id = null;
  }

  #announce(): void {
    if (!this.#tab) return;
    this.#byId = new Map();
    for (const subscription of this.#all) {
      if (subscription.id === null) {
        subscription.id = `${this.#tab.id}/${this.#nextId++}`;
        subscription.revision = 0;
      }
      this.#byId.set(subscription.id, subscription);
    }
    this.#tab.setQueries(new Map([...this.#byId].map(([id, { query }]) => [id, query])));
  }

  #deliver(id: string, update: Update): void {
    const subscription = this.#byId.get(id);
    if (subscription?.id !== id || !this.#all.has(subscription)) return;
    if ("failure" in update) {
      const { failure } = update;
      if (failure.isFinal) this.#remove(subscription);
      else if (subscription.last === failure.code) return;
      subscription.last = failure.code;
      const data = failure.data === undefined ? undefined : decodeValue(failure.data);
      return notify(subscription, { error: new LiveError({ ...failure, data }) });
    }
    if (update.revision < subscription.revision) {
      // Either two streams overlap, or the store's data was replaced. The first result under a new
      // ID is linearizable, so it is correct in both cases, whatever its revision.
      subscription.id = null;
      return this.#scheduleUpdate();
    }
    subscription.revision = update.revision;
    if (subscription.last === update.result) return;
    subscription.last = update.result;
    notify(subscription, { result: decodeValue(update.result) });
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
