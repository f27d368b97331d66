import { maxTimerMs, sleep } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import type { Method } from "@octopii/rpc";
import type { NodeParts } from "../../context/node-parts.ts";
import { defineCborMethod, statusMethod } from "../../protocol/methods.ts";
import type { RunInPause } from "../../replication/executor/resend-queue.ts";
import { CoreError } from "../../types/errors.ts";
import { hasMajority } from "./has-majority.ts";
import { PauseHistory, type PauseRecord } from "./pause-history.ts";

interface Announcement extends PauseRecord {
  /** 0 ends the pause. */
  readonly durationMs: number;
}

/**
 * Announces a pause. Returns what the receiver knows of the listed commands from earlier terms, or
 * null unless the sender is its current leader.
 */
export const pauseMethod: Method<Announcement, PauseRecord[] | null> =
  defineCborMethod("octopii.pause");

/** A pause covers the work, the followers' time to apply its entry, and a margin. */
const pauseFactor = 3;
const appliedPollMs = 20;
/** With the election before it, a resent command of this length fits in the default deadline. */
const resendElectionTimeouts = 6;

const createRefusal = (): CoreError =>
  new CoreError("OCTOPII_UNAVAILABLE", "No majority accepted the leader's pause.");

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
 * The leader announces the pause, and the voters stop their election timers. Nothing is stored. A
 * lost or late announcement can delay an election or fail a resent command (see `PauseHistory`),
 * but cannot change what is committed.
 */
export class LeaderPause {
  readonly #node: NodeParts;
  readonly #maxDurationMs: number;
  readonly #resendMs: number;
  readonly #history = new PauseHistory();
  #sequence = 0;
  #lastPause: Promise<unknown> = Promise.resolve();

  constructor(node: NodeParts) {
    this.#node = node;
    this.#maxDurationMs = pauseFactor * getMigrationLimits(node.config.requestTimeoutMs).trialMs;
    this.#resendMs = resendElectionTimeouts * node.config.electionTimeoutMs;
    node.rpc.router.handle(pauseMethod, (pause, { peer }) => this.#accept(peer.nodeId, pause));
  }

  /**
   * Runs `work` during a pause.
   * @param expectedMs - For how long `work` is expected to block.
   * @param work - Settles once its entry is committed or abandoned.
   * @throws {CoreError} `UNAVAILABLE`, without running `work`, unless a majority accepts the pause.
   */
  run<Result>(expectedMs: number, work: () => Promise<Result>): Promise<Result> {
    const durationMs = Math.min(pauseFactor * expectedMs, this.#maxDurationMs);
    return this.#enqueuePause(() => {
      const endsAt = this.#node.clock.now() + durationMs;
      return this.#runPause(durationMs, [], async () => {
        const result = await work();
        await this.#waitUntilApplied(endsAt);
        return result;
      });
    });
  }

  /** Like {@link run}, for the commands of a `ResendQueue`. */
  readonly runResent: RunInPause = (commandIds, work) =>
    this.#enqueuePause(async () => {
      const { config, scheduler } = this.#node;
      // Each announcement postpones this node's quorum check. A leader that is cut off would never
      // step down while calls are resent to it, so it must first confirm its leadership.
      await this.#node.group.raft.readIndex({ timeoutMs: config.electionTimeoutMs });
      await this.#runPause(this.#resendMs, commandIds, async (suspectIds) => {
        work({ limitMs: this.#resendMs, suspectIds });
        // A handler can also crash the process from a callback, before Raft has sent its entry in
        // the next turn. The pause outlasts that turn, so that the voters then keep the list.
        await new Promise<void>((resolve) => scheduler.nextTurn(() => scheduler.nextTurn(resolve)));
      });
    });

  /** An announcement replaces the one before it, so pauses must not overlap. */
  #enqueuePause<Result>(pause: () => Promise<Result>): Promise<Result> {
    const result = this.#lastPause.then(pause);
    this.#lastPause = result.catch(() => undefined);
    return result;
  }

  async #runPause<Result>(
    durationMs: number,
    commandIds: readonly string[],
    work: (suspectIds: string[]) => Promise<Result>,
  ): Promise<Result> {
    const { raft } = this.#node.group;
    const { role, currentTerm: term } = raft.status();
    // The end of a pause is accepted from any member, so a follower would clear its leader's list.
    if (role !== "leader") throw createRefusal();
    try {
      const suspectIds = await this.#announce(term, durationMs, commandIds);
      if (suspectIds === null || raft.status().currentTerm !== term) throw createRefusal();
      return await work(suspectIds);
    } finally {
      await this.#announce(term, 0, []);
    }
  }

  /** Returns the listed commands that are suspects, or null unless a majority accepts the pause. */
  async #announce(
    term: number,
    durationMs: number,
    commandIds: readonly string[],
  ): Promise<string[] | null> {
    const { group, memberCalls } = this.#node;
    const { id, electionTimeoutMs: timeoutMs } = this.#node.config;
    this.#sequence++;
    const pause = { term, sequence: this.#sequence, durationMs, commandIds };
    const merged = new PauseHistory();
    const isAccepted = await hasMajority(
      group.raft.status().configuration.voters,
      async (voter) => {
        const records =
          voter === id
            ? this.#accept(id, pause)
            : await memberCalls.callNow(voter, pauseMethod, pause, { timeoutMs });
        for (const record of records ?? []) merged.add(record);
        return records !== null;
      },
    );
    return isAccepted ? merged.listEarlier(pause).flatMap((record) => record.commandIds) : null;
  }

  #accept(leaderId: NodeId | null, pause: Announcement): PauseRecord[] | null {
    if (leaderId === null) return null;
    const { term, commandIds } = pause;
    const maxMs = commandIds.length > 0 ? this.#resendMs : this.#maxDurationMs;
    const durationMs = Math.min(pause.durationMs, maxMs);
    const isLeader = this.#node.group.raft.expectLeaderPause({ leaderId, term, durationMs });
    // A deposed leader also ends its pause, which shows that it has survived the commands.
    if (isLeader || durationMs === 0) this.#history.add(pause);
    return isLeader ? this.#history.listEarlier(pause) : null;
  }

  /**
   * A large entry blocks all followers together while they apply it. If the pause ended before
   * that, the leader would receive no response for an election timeout, and step down.
   */
  async #waitUntilApplied(endsAt: number): Promise<void> {
    const { group, memberCalls, clock, scheduler } = this.#node;
    const { id, electionTimeoutMs: timeoutMs } = this.#node.config;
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
