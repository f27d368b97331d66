import { maxTimerMs, sleep } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { cborCodec, defineMethod, type Method, type Rpc } from "@octopii/rpc";
import { statusMethod } from "../../protocol/methods.js";
import { CoreError } from "../../types/errors.js";
import type { HandoverParts, HandoverSettings } from "./handover.js";
import { hasMajority } from "./has-majority.js";

interface Announcement {
  readonly term: number;
  /** 0 ends the pause. */
  readonly durationMs: number;
}

/** Announces a pause, and returns whether the sender is the receiver's current leader. */
export const pauseMethod: Method<Announcement, boolean> = defineMethod("octopii.pause", {
  request: cborCodec<Announcement>(),
  response: cborCodec<boolean>(),
});

/** A pause covers the work, the followers' time to apply its entry, and a margin. */
const pauseFactor = 3;
const appliedPollMs = 20;

/**
 * Returns for how long a migration may block a starting node's trial, and the leader. The leader
 * gets more, so that a migration that has barely passed its trial still finishes.
 */
export function getMigrationLimits(requestTimeoutMs: number): { trialMs: number; runMs: number } {
  const trialMs = Math.floor(Math.min(3 * requestTimeoutMs, maxTimerMs / pauseFactor));
  return { trialMs, runMs: 2 * trialMs };
}

/**
 * Lets the leader block its event loop for longer than the election timeout. It would otherwise be
 * deposed before it can log the result of its work, and the next leader would start again.
 *
 * The leader announces the pause, and the voters stop their election timers. Nothing is stored, and
 * a lost or late announcement only changes when an election starts.
 */
export class LeaderPause {
  readonly #context: HandoverSettings;
  readonly #parts: HandoverParts;
  readonly #maxDurationMs: number;

  constructor(context: HandoverSettings, parts: HandoverParts & { readonly rpc: Rpc }) {
    this.#context = context;
    this.#parts = parts;
    this.#maxDurationMs = pauseFactor * getMigrationLimits(context.config.requestTimeoutMs).trialMs;
    parts.rpc.router.handle(pauseMethod, (pause, { peer }) => this.#accept(peer.nodeId, pause));
  }

  /**
   * Runs `work` during a pause. Calls must not overlap.
   * @param expectedMs - For how long `work` is expected to block.
   * @param work - Settles once its entry is committed or abandoned.
   * @throws {CoreError} `UNAVAILABLE`, without running `work`, unless a majority accepts the pause.
   */
  async run<Result>(expectedMs: number, work: () => Promise<Result>): Promise<Result> {
    const term = this.#parts.group.raft.status().currentTerm;
    const durationMs = Math.min(pauseFactor * expectedMs, this.#maxDurationMs);
    const endsAt = this.#context.dependencies.clock.now() + durationMs;
    try {
      if (!(await this.#announce({ term, durationMs })))
        throw new CoreError("OCTOPII_UNAVAILABLE", "No majority accepted the leader's pause.");
      const result = await work();
      await this.#waitUntilApplied(endsAt);
      return result;
    } finally {
      await this.#announce({ term, durationMs: 0 });
    }
  }

  #announce(pause: Announcement): Promise<boolean> {
    const { group, memberCalls } = this.#parts;
    const { id, electionTimeoutMs: timeoutMs } = this.#context.config;
    return hasMajority(group.raft.status().configuration.voters, async (voter) =>
      voter === id
        ? this.#accept(id, pause)
        : memberCalls.callNow(voter, pauseMethod, pause, { timeoutMs }),
    );
  }

  #accept(leaderId: NodeId | null, pause: Announcement): boolean {
    if (leaderId === null) return false;
    const durationMs = Math.min(pause.durationMs, this.#maxDurationMs);
    return this.#parts.group.raft.expectLeaderPause({ leaderId, term: pause.term, durationMs });
  }

  /**
   * A large entry blocks all followers together while they apply it. If the pause ended before
   * that, the leader would receive no response for an election timeout, and step down.
   */
  async #waitUntilApplied(endsAt: number): Promise<void> {
    const { group, memberCalls } = this.#parts;
    const { id, electionTimeoutMs: timeoutMs } = this.#context.config;
    const { clock, scheduler } = this.#context.dependencies;
    const { configuration, appliedIndex } = group.raft.status();
    const hasApplied = async (voter: NodeId): Promise<boolean> => {
      if (voter === id) return true;
      const status = await memberCalls.callNow(voter, statusMethod, undefined, { timeoutMs });
      return status.appliedIndex >= appliedIndex;
    };
    while (group.raft.leaderId === id && group.raft.stoppedBy === null && clock.now() < endsAt) {
      if (await hasMajority(configuration.voters, hasApplied)) return;
      await sleep(scheduler, appliedPollMs);
    }
  }
}
