import { describeCause, findBytesError, hashBytes, hashText } from "@octopii/common";
import type { Index } from "@octopii/raft";
import { type ExecutorHooks, getExecutorHooks } from "../../types/executor-hooks.ts";
import type { StateMachine } from "../../types/state-machine.ts";
import type { Checkpoint } from "./result-hashes.ts";

const maxSamples = 32;

/**
 * Recent values of a state machine's `digest()`.
 *
 * Replicas must sample after the same commands, but only a few times per round at any command rate.
 * Each samples when its command count is a multiple of a power of two, which it derives from the
 * rate and doubles after each sample. Multiples of a larger power are also multiples of a smaller
 * one, so replicas have samples in common without any coordination.
 *
 * The state of a typed machine is immutable. A sample then only keeps that state, which is hashed
 * when the replicas compare their samples, so no command waits for the hash.
 */
export class DigestSamples {
  /** Why the last call to `digest()` failed; null if it succeeded. */
  failure: { readonly error: unknown } | null = null;
  readonly #machine: StateMachine;
  readonly #hooks: ExecutorHooks | undefined;
  #samples: Checkpoint[] = [];
  #captured: [count: number, index: Index, getHash: () => number][] = [];
  #stride = 1;
  #countAtRoundStart = 0;

  constructor(machine: StateMachine) {
    this.#machine = machine;
    this.#hooks = getExecutorHooks(machine);
  }

  /** Returns the samples, oldest first. */
  list(): readonly Checkpoint[] {
    this.#hashCaptured();
    return this.#samples;
  }

  /** Called after each command. Returns whether to {@link sample} before the next one. */
  isDueAfter(count: number): boolean {
    if (count % this.#stride !== 0) return false;
    this.#stride *= 2;
    return hasDigest(this.#machine);
  }

  /** Adapts the distance between samples to the command rate of the last round. */
  startRound(count: number): void {
    this.#hashCaptured();
    const commands = count - this.#countAtRoundStart;
    this.#stride = 2 ** Math.floor(Math.log2(Math.max(1, commands / 2)));
    this.#countAtRoundStart = count;
  }

  /** Called when the state is replaced by the one after `count` commands. */
  restart(count: number): void {
    this.#samples = [];
    this.#captured = [];
    this.#countAtRoundStart = count;
  }

  /** Calls `digest()`. The state must be the one after `count` commands. */
  sample(count: number, index: Index): void {
    try {
      if (this.#machine.digest !== undefined)
        this.#add([count, index, hashDigest(this.#machine.digest())]);
      else if (this.#hooks !== undefined)
        this.#captured.push([count, index, this.#hooks.captureDigest()]);
      this.failure = null;
    } catch (error) {
      // Replicas sample at different times, so a throw must not affect the command.
      this.failure = { error };
    }
  }

  #hashCaptured(): void {
    for (const [count, index, getHash] of this.#captured) this.#add([count, index, getHash()]);
    this.#captured = [];
  }

  #add(sample: Checkpoint): void {
    if (this.#samples.at(-1)?.[0] === sample[0]) this.#samples.pop();
    this.#samples.push(sample);
    if (this.#samples.length > maxSamples) this.#samples.shift();
  }
}

/** Whether the replicas of a state machine compare their states, and not only their results. */
export const hasDigest = (machine: StateMachine): boolean =>
  machine.digest !== undefined || getExecutorHooks(machine) !== undefined;

function hashDigest(digest: Uint8Array | string): number {
  if (typeof digest === "string") return hashText(0, digest);
  const invalid = findBytesError("A digest that is not a string", digest);
  if (invalid !== null) throw invalid;
  return hashBytes(0, digest);
}

/**
 * Describes a value that a state machine threw, without the characters that the status RPC rejects.
 */
export function describeForStatus(error: unknown): string {
  return describeCause(error).replace(/^\ufeff|\p{Surrogate}/gu, "\ufffd");
}
