import { getErrorCode, onAbort } from "@octopii/common";
import type { LiveBudget } from "@octopii/machine-common";
import { createInputError, isStoreError } from "../../definition/errors.ts";
import { isRejection } from "../../definition/store.ts";
import { copyError, encodeError } from "../../execution/requests/wire-error.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import type { Feed } from "./feed.ts";
import type { LiveQueryRunner } from "./live-queries.ts";
import {
  type FeedCommand,
  type FeedMessage,
  type FeedRequest,
  type Heartbeat,
  heartbeatMs,
  type LiveRequest,
  maxSessionWatches,
} from "./messages.ts";

/** Produces the messages of a watch or a live query. */
interface Source {
  isBehind(): boolean;
  read(): FeedMessage;
  close(): void;
}

interface ServedWatch {
  readonly id: number;
  readonly isLive: boolean;
  credit: number;
  /** Null until the start is known. */
  source: Source | null;
  /** The error that is waiting to be sent. */
  error?: unknown;
}

/** A session yields to the event loop after reading for this long. */
const maxTurnMs = 5;

/** Serves the watches or the live queries of one node or client. */
export class FeedSession {
  readonly #feed: Feed;
  readonly #live: LiveQueryRunner;
  readonly #parts: StoreParts;
  readonly #watches = new Map<number, ServedWatch>();
  /** The watches that have a message to send, in the order of their turns. */
  readonly #ready = new Set<ServedWatch>();
  readonly #memory = { bytes: 0 };
  /** The queries of the group whose commands are arriving. */
  readonly #group: LiveRequest[] = [];
  #lastId = -1;
  #isHeartbeatDue = false;
  #isEnded = false;
  #failure: { readonly error: unknown } | null = null;
  #wake: (() => void) | undefined;

  constructor(feed: Feed, live: LiveQueryRunner, parts: StoreParts) {
    this.#feed = feed;
    this.#live = live;
    this.#parts = parts;
  }

  /**
   * Yields the messages until `signal` aborts.
   * @throws {StoreError} `UNAVAILABLE` if the node has no quorum, or the error of `commands`.
   */
  async *run(
    commands: AsyncIterable<FeedCommand>,
    signal: AbortSignal,
  ): AsyncGenerator<FeedMessage> {
    const { clock, scheduler } = this.#parts;
    const startTimer = () =>
      scheduler.setTimer(heartbeatMs, () => {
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
          await new Promise<void>((resolve) => scheduler.nextTurn(resolve));
          busyMs = 0;
        } else {
          const startedAt = clock.now();
          const message = this.#read(watch);
          busyMs += clock.now() - startedAt;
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
      if (command.type === "open" || command.type === "subscribe") this.#open(command);
      else if (watch !== undefined && command.type === "close") this.#close(watch);
      else if (watch !== undefined) {
        watch.credit++;
        this.#schedule(watch);
      }
    }
  }

  #open(request: FeedCommand & { type: "open" | "subscribe" }): void {
    const { id } = request;
    if (id <= this.#lastId || this.#watches.size >= maxSessionWatches) {
      throw createInputError(
        `Cannot open watch ${id}: its ID is used, or ${maxSessionWatches} watches are open.`,
      );
    }
    const isLive = request.type === "subscribe";
    if (isLive && request.group && this.#group.push(request) < request.group.size) return;
    // A result needs no credit, because the caller keeps only the newest.
    const watch: ServedWatch = { id, isLive, credit: isLive ? 1 : request.credit, source: null };
    this.#lastId = id;
    this.#watches.set(id, watch);
    const wake = (): void => this.#schedule(watch);
    const opened = isLive
      ? this.#subscribe(watch, request, wake)
      : this.#watch(watch, request, wake);
    opened.then(wake, (error: unknown) => {
      if (!endsOnlyWatch(watch, error)) return this.#fail(error);
      watch.error = error;
      wake();
    });
  }

  async #watch(watch: ServedWatch, request: FeedRequest, wake: () => void): Promise<void> {
    const feed = this.#feed;
    const position = await feed.findStart(request);
    const subscription = { request, memory: this.#memory, wake, position, changes: [], bytes: 0 };
    watch.source = {
      isBehind: () => feed.isBehind(subscription),
      read() {
        const page = feed.read(subscription);
        if (page.changes.length > 0) watch.credit--;
        return { type: "page", id: watch.id, ...page };
      },
      close: () => feed.remove(subscription),
    };
  }

  async #subscribe(watch: ServedWatch, request: LiveRequest, wake: () => void): Promise<void> {
    const live = this.#live;
    const grouped = this.#group.splice(0);
    await this.#feed.catchUp();
    if (!this.#watches.has(watch.id)) return;
    if (request.group) return this.#addGroup(watch, grouped, request.group, wake);
    const subscription = live.add(request, wake);
    watch.source = {
      isBehind: () => subscription.state === "unread",
      read: () => ({ type: "result", id: watch.id, ...live.read(subscription) }),
      close: () => live.remove(subscription),
    };
  }

  #addGroup(
    watch: ServedWatch,
    requests: LiveRequest[],
    budget: LiveBudget,
    wake: () => void,
  ): void {
    const group = this.#live.addGroup(requests, budget, wake);
    let unsent: ReturnType<typeof group.read> = { revision: 0, outcomes: [] };
    watch.source = {
      isBehind: () => unsent.outcomes.length > 0 || group.hasUnread(),
      read() {
        if (unsent.outcomes.length === 0) unsent = group.read();
        const { revision, outcomes } = unsent;
        const [index, outcome] = outcomes.shift() as (typeof outcomes)[number];
        const isError = "error" in outcome;
        if (isError && !endsOnlyWatch(watch, outcome.error)) throw outcome.error;
        const encoded = isError ? encodeError(outcome.error) : outcome.result;
        const isLast = outcomes.length === 0;
        return { type: "outcome", id: watch.id, index, revision, encoded, isError, isLast };
      },
      close: () => group.close(),
    };
  }

  #close(watch: ServedWatch): void {
    watch.source?.close();
    this.#watches.delete(watch.id);
    this.#ready.delete(watch);
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wake?.();
  }

  #schedule(watch: ServedWatch): void {
    const { id, credit, source, error } = watch;
    const hasMessage = error !== undefined || (credit > 0 && source?.isBehind());
    if (!hasMessage || !this.#watches.has(id)) return;
    this.#ready.add(watch);
    this.#wake?.();
  }

  #read(watch: ServedWatch): FeedMessage {
    const { id, source } = watch;
    try {
      if (source === null) throw watch.error;
      const message = source.read();
      this.#ready.delete(watch);
      this.#schedule(watch);
      return message;
    } catch (error) {
      if (!endsOnlyWatch(watch, error)) throw error;
      this.#close(watch);
      return { type: "error", id, error: copyError(error) };
    }
  }

  #createHeartbeat(): Heartbeat {
    const behind: number[] = [];
    for (const { id, source, isLive } of this.#watches.values())
      if (!isLive && (source === null || source.isBehind())) behind.push(id);
    return { type: "heartbeat", revision: this.#feed.revision, lastId: this.#lastId, behind };
  }
}

/** Whether an error ends only its watch. Others end the session, so a client tries another node. */
const endsOnlyWatch = ({ isLive }: ServedWatch, error: unknown): boolean =>
  isLive
    ? !["OCTOPII_UNAVAILABLE", "OCTOPII_CLOSED"].includes(String(getErrorCode(error))) ||
      isRejection(error)
    : isStoreError(error, "OCTOPII_STORE_REVISION_UNAVAILABLE") ||
      isStoreError(error, "OCTOPII_UNKNOWN_NAME");
