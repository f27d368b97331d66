import { orAborted, settlesWithin, sleep } from "@octopii/common";
import type { Clock, Logger, Scheduler, Timer } from "@octopii/interfaces";
import type {
  PeerNetwork,
  SnapshotStorage,
  SnapshotWriter,
  StateMachine,
} from "../../interfaces.js";
import type { GroupId, SnapshotMetadata } from "../../types.js";
import { untilAborted, yieldPeriodically } from "../async-iterables.js";
import { snapshotFailed } from "../call-errors.js";
import type { RaftNodeConfig } from "../node-options.js";

/** The burst allowed after a pause, in milliseconds of the rate. */
const burstMs = 100;

/** The dependencies of snapshot operations. */
export interface SnapshotDependencies {
  readonly group: GroupId;
  readonly storage: SnapshotStorage;
  readonly stateMachine: Pick<StateMachine<unknown>, "snapshot">;
  readonly network: PeerNetwork;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger | undefined;
}

/** State shared by taking, sending and receiving snapshots: their limits and their shutdown. */
export class SnapshotContext {
  readonly dependencies: SnapshotDependencies;
  readonly config: RaftNodeConfig;
  readonly #stopping = new AbortController();
  /** Running operations, which `stop` waits for. */
  readonly #running = new Set<Promise<unknown>>();

  constructor(dependencies: SnapshotDependencies, config: RaftNodeConfig) {
    this.dependencies = dependencies;
    this.config = config;
  }

  /** Aborted when the node closes. */
  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  track<Value>(work: Promise<Value>): Promise<Value> {
    this.#running.add(work);
    const done = (): void => {
      this.#running.delete(work);
    };
    work.then(done, done);
    return work;
  }

  throttle(): Throttle {
    return new Throttle(
      this.dependencies.clock,
      this.dependencies.scheduler,
      this.config.snapshotBytesPerSecond,
    );
  }

  watchdog(): Watchdog {
    const { snapshotStallMs, snapshotSyncMs } = this.config;
    return new Watchdog(
      this.dependencies.scheduler,
      { stallMs: snapshotStallMs, syncMs: snapshotSyncMs },
      this.stopping,
    );
  }

  /**
   * Creates a writer unless `signal` aborts first. A writer that arrives late is aborted, and
   * `stop` waits for that.
   */
  async create(
    metadata: SnapshotMetadata,
    signal: AbortSignal,
    group: GroupId = this.dependencies.group,
  ): Promise<SnapshotWriter> {
    signal.throwIfAborted();
    const created = this.dependencies.storage.create(group, metadata);
    try {
      return await orAborted(created, signal);
    } catch (error) {
      void this.track(this.waitWithTimeout(created.then((writer) => writer.abort())));
      throw error;
    }
  }

  /**
   * Waits for work that cannot be aborted, for at most `snapshotStallMs`, so that a hang does not
   * block other work or closing.
   */
  async waitWithTimeout(work: Promise<unknown>): Promise<void> {
    const ended = work.catch(() => undefined);
    await settlesWithin(ended, this.config.snapshotStallMs, this.dependencies.scheduler);
  }

  /** Aborts all operations and waits for them to end. */
  async stop(): Promise<void> {
    this.#stopping.abort(snapshotFailed("the node was closed"));
    // Aborting an operation may start cleanup work.
    while (this.#running.size > 0) await Promise.allSettled(this.#running);
  }
}

/**
 * A token bucket. It reads at most one chunk ahead and splits chunks so that data flows every
 * {@link burstMs} at any rate. Throttling therefore never looks like a stall.
 */
export class Throttle {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #bytesPerSecond: number;
  readonly #pieceBytes: number;
  /** The time at which the rate covers all bytes emitted so far. */
  #paidAt = 0;

  /** @param bytesPerSecond - 0 for no limit. */
  constructor(clock: Clock, scheduler: Scheduler, bytesPerSecond: number) {
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#bytesPerSecond = bytesPerSecond;
    this.#pieceBytes =
      bytesPerSecond === 0
        ? Number.POSITIVE_INFINITY
        : Math.max(1, Math.floor((bytesPerSecond * burstMs) / 1_000));
  }

  /** Yields the bytes of `source` at the configured rate. Throws when `signal` is aborted. */
  async *limit(
    source: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of yieldPeriodically(source, {
      clock: this.#clock,
      scheduler: this.#scheduler,
    })) {
      // A state machine that is skipping data yields empty chunks to show its progress.
      if (chunk.length === 0) yield chunk;
      for (let at = 0; at < chunk.length; at += this.#pieceBytes) {
        const piece =
          chunk.length <= this.#pieceBytes ? chunk : chunk.subarray(at, at + this.#pieceBytes);
        await this.#pass(piece.length, signal);
        yield piece;
      }
    }
  }

  async #pass(bytes: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.#bytesPerSecond === 0) return;
    const now = this.#clock.now();
    this.#paidAt = Math.max(this.#paidAt, now - burstMs) + (bytes / this.#bytesPerSecond) * 1_000;
    if (this.#paidAt <= now) return;
    await sleep(this.#scheduler, this.#paidAt - now, signal);
    signal.throwIfAborted();
  }
}

/** The timeouts of a {@link Watchdog}. */
interface WatchdogTimeouts {
  /** For a chunk to be produced or consumed. */
  readonly stallMs: number;
  /**
   * From the last chunk until the snapshot is durable. Storage may fsync only then, without visible
   * progress.
   */
  readonly syncMs: number;
}

/** Aborts its signal when a stream makes no progress for too long, or when `parent` is aborted. */
export class Watchdog {
  readonly #scheduler: Scheduler;
  readonly #timeouts: WatchdogTimeouts;
  readonly #parent: AbortSignal;
  readonly #controller = new AbortController();
  readonly #parentAborted: () => void;
  #timer: Timer | null = null;

  constructor(scheduler: Scheduler, timeouts: WatchdogTimeouts, parent: AbortSignal) {
    this.#scheduler = scheduler;
    this.#timeouts = timeouts;
    this.#parent = parent;
    this.#parentAborted = () => this.#controller.abort(parent.reason);
    if (parent.aborted) this.#parentAborted();
    else parent.addEventListener("abort", this.#parentAborted, { once: true });
    this.#resetStallTimer();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /**
   * Yields the chunks of `source`, counting each as progress. Throws the signal's reason on abort,
   * even while waiting.
   */
  async *watch(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of untilAborted(source, this.signal)) {
      this.#resetStallTimer();
      yield chunk;
    }
    const { syncMs } = this.#timeouts;
    this.#rearm(
      syncMs,
      `The snapshot was not synced to stable storage within ${syncMs} ms of its last chunk.`,
    );
  }

  /**
   * Stops the timer during a synchronous call. The timer cannot interrupt one that blocks, and
   * would only discard its result afterwards, at every attempt.
   */
  runUntimed<Value>(call: () => Value): Value {
    this.#timer?.cancel();
    const value = call();
    this.#resetStallTimer();
    return value;
  }

  /** Awaits `work` for up to `snapshotSyncMs`, because like an fsync it reports no progress. */
  async capture<Value>(work: PromiseLike<Value>): Promise<Value> {
    const { syncMs } = this.#timeouts;
    this.#rearm(syncMs, `snapshot() did not settle within snapshotSyncMs, ${syncMs} ms.`);
    const value = await work;
    this.#resetStallTimer();
    return value;
  }

  /** Stops the timer and aborts anything still waiting on the transfer. */
  end(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#parent.removeEventListener("abort", this.#parentAborted);
    this.#controller.abort(new Error("The transfer has ended."));
  }

  #resetStallTimer(): void {
    const { stallMs } = this.#timeouts;
    this.#rearm(stallMs, `No progress for ${stallMs} ms.`);
  }

  #rearm(delayMs: number, message: string): void {
    this.#timer?.cancel();
    if (this.signal.aborted) return;
    this.#timer = this.#scheduler.setTimer(delayMs, () =>
      this.#controller.abort(new Error(message)),
    );
  }
}
