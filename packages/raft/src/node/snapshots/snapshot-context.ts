import {
  createRates,
  linkSignals,
  orAborted,
  settlesWithin,
  sleep,
  TimeShare,
} from "@octopii/common";
import type { Clock, Logger, Scheduler, Timer } from "@octopii/interfaces";
import type {
  PeerNetwork,
  SnapshotStorage,
  SnapshotWriter,
  StateMachine,
} from "../../interfaces.ts";
import type { GroupId, SnapshotMetadata } from "../../types.ts";
import { maxHoldMs, untilAborted } from "../async-iterables.ts";
import { snapshotFailed } from "../call-errors.ts";
import type { RaftNodeConfig } from "../node-options.ts";

/** The dependencies of snapshot operations. */
export interface SnapshotDependencies {
  readonly group: GroupId;
  readonly storage: SnapshotStorage;
  readonly stateMachine: Pick<StateMachine<unknown>, "snapshot">;
  readonly network: PeerNetwork;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger?: Logger;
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

  /** @param cancellation - aborts the watchdog's signal, as closing the node does. */
  watchdog(cancellation?: AbortSignal): Watchdog {
    return new Watchdog(this.dependencies.scheduler, this.config, this.stopping, cancellation);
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
 * Yields the bytes of `source` at the configured rate, and throws when `signal` is aborted.
 *
 * It reads at most one chunk ahead, and splits chunks so that data keeps flowing at any rate.
 * Throttling therefore never looks like a stall. Like `yieldPeriodically`, it lets the event loop
 * turn.
 * @param bytesPerSecond - 0 for no limit.
 */
export async function* throttle(
  source: AsyncIterable<Uint8Array>,
  bytesPerSecond: number,
  time: Pick<SnapshotDependencies, "clock" | "scheduler">,
  signal: AbortSignal,
  maxPieceBytes: number = Infinity,
): AsyncGenerator<Uint8Array, void, void> {
  const [rate] = createRates(bytesPerSecond);
  const pieceBytes = Math.min(maxPieceBytes, rate?.maxWriteBytes ?? Infinity);
  const share = new TimeShare(time, maxHoldMs);
  for await (const chunk of source) {
    // A state machine that is skipping data yields empty chunks to show its progress, so those
    // are passed on too.
    for (let at = 0; at === 0 || at < chunk.length; at += pieceBytes) {
      const piece = chunk.length <= pieceBytes ? chunk : chunk.subarray(at, at + pieceBytes);
      const delayMs = rate?.reserve(piece.length, time.clock.now()) ?? 0;
      if (delayMs > 0) await sleep(time.scheduler, delayMs, signal);
      signal.throwIfAborted();
      yield piece;
      await share.step();
    }
  }
}

type WatchdogTimeouts = Pick<RaftNodeConfig, "snapshotStallMs" | "snapshotSyncMs">;

/** Aborts its signal when a stream makes no progress for too long, or when a parent is aborted. */
export class Watchdog {
  readonly #scheduler: Scheduler;
  readonly #timeouts: WatchdogTimeouts;
  readonly #controller = new AbortController();
  readonly #unlink: () => void;
  #timer: Timer | null = null;

  constructor(
    scheduler: Scheduler,
    timeouts: WatchdogTimeouts,
    ...parents: (AbortSignal | undefined)[]
  ) {
    this.#scheduler = scheduler;
    this.#timeouts = timeouts;
    this.#unlink = linkSignals(this.#controller, ...parents);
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
    // Storage may fsync only after the last chunk, without visible progress.
    const syncMs = this.#timeouts.snapshotSyncMs;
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
    const syncMs = this.#timeouts.snapshotSyncMs;
    this.#rearm(syncMs, `snapshot() did not settle within snapshotSyncMs, ${syncMs} ms.`);
    const value = await work;
    this.#resetStallTimer();
    return value;
  }

  /** Stops the timer and aborts anything still waiting on the transfer. */
  end(): void {
    this.#timer?.cancel();
    this.#unlink();
    this.#controller.abort(new Error("The transfer has ended."));
  }

  #resetStallTimer(): void {
    const stallMs = this.#timeouts.snapshotStallMs;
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
