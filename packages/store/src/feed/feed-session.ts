import { onAbort } from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { isStoreError, StoreError } from "../definition/errors.js";
import type { Feed, Subscription } from "./feed.js";
import {
  type FeedCommand,
  type FeedMessage,
  type Heartbeat,
  heartbeatMs,
  maxSessionWatches,
} from "./messages.js";

interface ServedWatch {
  readonly id: number;
  credit: number;
  /** Null until the start is known. */
  subscription: Subscription | null;
  /** The error that is waiting to be sent. */
  error?: unknown;
}

/** Reading the history for many watches must not block the event loop. */
const maxTurnMs = 5;

/** Serves the watches of one node or client. */
export class FeedSession {
  readonly #feed: Feed;
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #watches = new Map<number, ServedWatch>();
  /** The watches that have a message to send, in the order of their turns. */
  readonly #ready = new Set<ServedWatch>();
  readonly #memory = { bytes: 0 };
  #lastId = -1;
  #isHeartbeatDue = false;
  #isEnded = false;
  #failure: { readonly error: unknown } | null = null;
  #wake: (() => void) | undefined;

  constructor(feed: Feed, { clock, scheduler }: { clock: Clock; scheduler: Scheduler }) {
    this.#feed = feed;
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  /**
   * Yields the messages until `signal` aborts.
   * @throws {StoreError} `UNAVAILABLE` if the node has no quorum, or the error of `commands`.
   */
  async *run(
    commands: AsyncIterable<FeedCommand>,
    signal: AbortSignal,
  ): AsyncGenerator<FeedMessage> {
    const startTimer = () =>
      this.#scheduler.setTimer(heartbeatMs, () => {
        this.#isHeartbeatDue = true;
        this.#wake?.();
      });
    let timer = startTimer();
    const stopListening = onAbort(signal, () => this.#wake?.());
    this.#receive(commands).catch((error: unknown) => this.#fail(error));
    let busyMs = 0;
    try {
      while (!signal.aborted) {
        if (this.#failure !== null) throw this.#failure.error;
        const [watch] = this.#ready;
        if (this.#isHeartbeatDue) {
          // A heartbeat claims that nothing else has changed, which a partitioned node cannot know.
          await this.#feed.checkQuorum();
          this.#isHeartbeatDue = false;
          timer = startTimer();
          yield this.#createHeartbeat();
        } else if (watch === undefined) {
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
        } else if (busyMs >= maxTurnMs) {
          await new Promise<void>((resolve) => this.#scheduler.nextTurn(resolve));
          busyMs = 0;
        } else {
          const startedAt = this.#clock.now();
          const message = this.#read(watch);
          busyMs += this.#clock.now() - startedAt;
          yield message;
        }
      }
    } finally {
      this.#isEnded = true;
      timer.cancel();
      stopListening();
      for (const watch of this.#watches.values()) this.#close(watch);
    }
  }

  async #receive(commands: AsyncIterable<FeedCommand>): Promise<void> {
    for await (const command of commands) {
      if (this.#isEnded) return;
      const watch = this.#watches.get(command.id);
      if (command.type === "open") this.#open(command);
      else if (watch !== undefined && command.type === "close") this.#close(watch);
      else if (watch !== undefined) {
        watch.credit++;
        this.#schedule(watch);
      }
    }
  }

  #open(request: FeedCommand & { type: "open" }): void {
    const { id, credit } = request;
    if (id <= this.#lastId || this.#watches.size >= maxSessionWatches) {
      const message = `Cannot open watch ${id}: its ID is used, or ${maxSessionWatches} watches are open.`;
      throw new StoreError("OCTOPII_STORE_INVALID_INPUT", message);
    }
    const watch: ServedWatch = { id, credit, subscription: null };
    this.#lastId = id;
    this.#watches.set(id, watch);
    const wake = (): void => this.#schedule(watch);
    this.#feed.findStart(request).then(
      (position) => {
        const memory = this.#memory;
        watch.subscription = { request, memory, wake, position, changes: [], bytes: 0 };
        wake();
      },
      (error: unknown) => {
        if (!concernsOneWatch(error)) return this.#fail(error);
        watch.error = error;
        wake();
      },
    );
  }

  #close(watch: ServedWatch): void {
    if (watch.subscription !== null) this.#feed.remove(watch.subscription);
    this.#watches.delete(watch.id);
    this.#ready.delete(watch);
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wake?.();
  }

  #schedule(watch: ServedWatch): void {
    const { id, credit, subscription, error } = watch;
    const hasPage = credit > 0 && subscription !== null && this.#feed.isBehind(subscription);
    if (!this.#watches.has(id) || (!hasPage && error === undefined)) return;
    this.#ready.add(watch);
    this.#wake?.();
  }

  #read(watch: ServedWatch): FeedMessage {
    const { id, subscription } = watch;
    try {
      if (subscription === null) throw watch.error;
      const page = this.#feed.read(subscription);
      if (page.changes.length > 0) watch.credit--;
      this.#ready.delete(watch);
      this.#schedule(watch);
      return { type: "page", id, ...page };
    } catch (error) {
      if (!concernsOneWatch(error)) throw error;
      this.#close(watch);
      return { type: "error", id, error };
    }
  }

  #createHeartbeat(): Heartbeat {
    const behind: number[] = [];
    for (const { id, subscription } of this.#watches.values())
      if (subscription === null || this.#feed.isBehind(subscription)) behind.push(id);
    return { type: "heartbeat", revision: this.#feed.revision, lastId: this.#lastId, behind };
  }
}

/** Any other error ends the session, and a client then tries another node. */
const concernsOneWatch = (error: unknown): boolean =>
  isStoreError(error, "OCTOPII_STORE_REVISION_UNAVAILABLE") ||
  isStoreError(error, "OCTOPII_STORE_UNKNOWN_NAME");
