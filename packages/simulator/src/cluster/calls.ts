import {
  type CallOptions,
  isCoreError,
  isRejection,
  type QueryOptions,
  type Replicated,
} from "@octopii/core";
import type { World } from "@octopii/testing";
import { chainHash } from "../oracles/entry-hash.js";

/** A call that is given more time than this may outlast its client's patience, on a slow clock, and not be late. */
const judgedTimeoutMs = 1_000;

/** What one operation asks of the cluster: mostly one call, but a workload may make several of them one operation. */
export class Calls implements Replicated {
  /** How many commands were proposed. */
  proposals = 0;
  /** Whether one of them took effect, or may have. */
  mayHaveHappened = false;
  /** Whether a call was answered that promises the latest state: any but a stale read. */
  isFresh = false;
  /** How many are under way. */
  open = 0;
  /** When the last call began; null while none is under way, or if it may take long. */
  openSince: number | null = null;
  readonly #cluster: Replicated;
  readonly #world: World;

  constructor(cluster: Replicated, world: World) {
    this.#cluster = cluster;
    this.#world = world;
  }

  async propose(command: Uint8Array, options?: CallOptions): Promise<Uint8Array> {
    this.proposals++;
    try {
      const answer = await this.#timed(this.#cluster.propose(command, options), options, true);
      this.mayHaveHappened = true;
      return answer;
    } catch (error) {
      if (!isRejection(error) && !isCertainFailure(error)) this.mayHaveHappened = true;
      throw error;
    }
  }

  query(request: Uint8Array, options?: QueryOptions): Promise<Uint8Array> {
    return this.#timed(
      this.#cluster.query(request, options),
      options,
      options?.consistency !== "stale",
    );
  }

  async #timed(
    answer: Promise<Uint8Array>,
    options: CallOptions | undefined,
    isFresh: boolean,
  ): Promise<Uint8Array> {
    this.open++;
    this.openSince = (options?.timeoutMs ?? 0) > judgedTimeoutMs ? null : this.#world.now();
    try {
      const data = await answer;
      this.isFresh ||= isFresh;
      // Runs in which clients were told different things are different runs.
      if (data instanceof Uint8Array)
        this.#world.note(
          "clients",
          "client:answer",
          chainHash(0, { index: 0, term: 0, kind: "command", data }),
        );
      return data;
    } finally {
      this.open--;
      this.openSince = null;
    }
  }
}

/** Whether whoever failed says that nothing came of it, and nothing will. */
export const isCertainFailure = (error: unknown): boolean =>
  isCoreError(error) && error.outcome === "failed";
