import type { Outcome } from "@octopii/interfaces";
import { CoreError } from "../types/errors.ts";

/** Receives the changes of a {@link Damage}, synchronously. */
export interface DamageObserver {
  damaged(description: string): void;
  repaired(): void;
}

/**
 * Records whether a replica's state is damaged, which means that the state machine has reported
 * corruption, or that a majority of the voters has another state. `StateRepairer` repairs it.
 *
 * Three operations replace the state: a repair, the installation of a snapshot, and the rollback
 * for a skipped entry. Raft runs the last two in order, but does not know about a repair, so two of
 * them could write to the state at once. This class runs one at a time. Raft's operations abort a
 * running repair, and a repair starts only while none of them runs.
 */
export class Damage {
  readonly #observer: DamageObserver;
  #description: string | null = null;
  #controller = new AbortController();
  #running: Promise<void> | null = null;
  #pause: Promise<void> | null = null;

  constructor(observer: DamageObserver) {
    this.#observer = observer;
  }

  /** Null while the state is intact. */
  get description(): string | null {
    return this.#description;
  }

  /**
   * Aborts at the next report of damage, or when `preempt` interrupts a repair. A new signal then
   * replaces it, so read this property before the work that it guards.
   */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Resolves when Raft may pass entries again; null if it may now. */
  get pause(): Promise<void> | null {
    return this.#pause;
  }

  /** Holds back Raft's entries until the running repair ends, so that it can catch up with them. */
  pauseEntries(): void {
    this.#pause = this.#running;
  }

  report(description: string): void {
    this.#abort();
    if (this.#description !== null) return;
    this.#description = description;
    this.#observer.damaged(description);
  }

  clear(): void {
    if (this.#description === null) return;
    this.#description = null;
    this.#observer.repaired();
  }

  /** Runs `replace` after aborting any repair. Only one function replaces the state at a time. */
  preempt<Result>(replace: () => Promise<Result>): Promise<Result> {
    if (this.#running !== null && this.#description !== null) this.#abort();
    return this.#enqueue(replace);
  }

  /** Runs `repair` unless the state is being replaced already. */
  async runIfIdle(repair: () => Promise<void>): Promise<void> {
    if (this.#running === null) await this.#enqueue(repair);
  }

  #enqueue<Result>(replace: () => Promise<Result>): Promise<Result> {
    const result = this.#running?.then(replace) ?? replace();
    const release = (): void => {
      if (this.#running === running) this.#running = null;
      if (this.#pause === running) this.#pause = null;
    };
    const running: Promise<void> = result.then(release, release);
    this.#running = running;
    return result;
  }

  #abort(): void {
    const controller = this.#controller;
    this.#controller = new AbortController();
    controller.abort();
  }
}

/**
 * Builds the error for callers of a damaged replica.
 * @param outcome - `unknown` if the command is already in the log.
 */
export function createDamagedError(description: string, outcome: Outcome): CoreError {
  const message = `This node is rebuilding its state, because ${description}. Retry, or use another node.`;
  return new CoreError("OCTOPII_UNAVAILABLE", message, { outcome });
}
