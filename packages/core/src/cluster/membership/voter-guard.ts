import { getBackoffMs } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import type { NodeParts } from "../../context/node-parts.ts";
import type { AttemptLimits } from "../../protocol/retry.ts";
import { CoreError } from "../../types/errors.ts";

const minPollMs = 5;
const maxPollMs = 200;

/** The copies of files, as the `FileKeeper` of a higher layer knows them. */
interface Copies {
  holdsAll(member: NodeId, index: number, limits: AttemptLimits): Promise<boolean>;
  listMissing(limit: number): readonly { readonly name: string }[];
  status(): { readonly lostCount: number } | undefined;
}

/** The voters that a change adds and removes. */
interface VoterChange {
  readonly added?: NodeId;
  readonly removed?: NodeId;
}

interface Attempt extends VoterChange {
  readonly term: number;
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
}

/**
 * Delays a change of voters until a majority of the new voters holds every file. Raft guarantees
 * that only for the log, so a few changes could otherwise remove every copy of a file.
 *
 * A put counts the voters that it finds after its `stage` entry. One that is staged before the
 * change may thus count the old ones, and must be covered here. The leader therefore stops staging,
 * checks the files up to the end of its log, and proposes the change in the same term. It first
 * waits without that pause, so that a new member's long copy blocks no put.
 */
export class VoterGuard {
  readonly #node: NodeParts;
  readonly #files: Copies;
  /** The new voters of a change depend on the one before it, so changes are checked in turn. */
  #isLocked = false;

  constructor(node: NodeParts, files: Copies) {
    this.#node = node;
    this.#files = files;
  }

  /**
   * @param propose - Must await `waitForFiles`, which returns the remaining limits, and then pass
   *   the change to Raft at once.
   * @throws {CoreError} `CHANGE_REJECTED` if a file is lost, or `TIMEOUT`.
   */
  async run(
    change: VoterChange,
    limits: AttemptLimits,
    propose: (waitForFiles: () => Promise<AttemptLimits>) => Promise<unknown>,
  ): Promise<void> {
    const { config, clock } = this.#node;
    const { raft, stageGate, stateMachine } = this.#node.group;
    const deadline = clock.now() + limits.timeoutMs;
    let resume: (() => void) | undefined;
    let ownsLock = false;
    const unlock = (): void => {
      if (ownsLock) this.#isLocked = false;
      ownsLock = false;
    };
    const waitForFiles = async (): Promise<AttemptLimits> => {
      const attempt = {
        ...change,
        term: raft.status().currentTerm,
        deadline,
        signal: limits.signal,
      };
      for (;;) {
        if (stateMachine.files.index > 0) await this.#waitForCopies(attempt);
        await this.#poll(attempt, () => {
          ownsLock = !this.#isLocked;
          this.#isLocked = true;
          return ownsLock ? null : "another change is in progress";
        });
        resume = await stageGate.pause();
        // A member that fails now must not block puts for as long as the caller is willing to wait.
        if (await this.#waitForCopies(attempt, clock.now() + config.requestTimeoutMs)) break;
        resume();
        resume = undefined;
        unlock();
      }
      if (stateMachine.files.index === 0) unlock();
      return { ...limits, timeoutMs: Math.max(0, deadline - clock.now()) };
    };
    try {
      await propose(waitForFiles);
    } finally {
      resume?.();
      unlock();
    }
  }

  async #waitForCopies(attempt: Attempt, until = Infinity): Promise<boolean> {
    const { group } = this.#node;
    const files = this.#files;
    const { added, removed, signal } = attempt;
    const { lastIndex } = group.raft.status();
    const holders = new Set<NodeId>();
    const asked = new Set<NodeId>();
    const ask = async (id: NodeId): Promise<void> => {
      asked.add(id);
      const limits = {
        timeoutMs: this.#node.config.requestTimeoutMs,
        ...(signal && { signal }),
      };
      if (await files.holdsAll(id, lastIndex, limits).catch(() => false)) holders.add(id);
      else asked.delete(id);
    };
    const findObstacle = (): string | null => {
      const { appliedIndex, configuration } = group.raft.status();
      if (appliedIndex < lastIndex) return `the leader has not applied entry ${lastIndex}`;
      const voters = configuration.voters.filter((id) => id !== removed && id !== added);
      if (added !== undefined) voters.push(added);
      const isSame =
        voters.length === configuration.voters.length &&
        voters.every((id) => configuration.voters.includes(id));
      // Raft rejects a change that leaves no voter.
      if (isSame || voters.length === 0 || group.stateMachine.files.index === 0) return null;
      const lacking = voters.filter((id) => !holders.has(id));
      if (2 * lacking.length < voters.length) return null;
      const [lost] = files.status()?.lostCount ? files.listMissing(1) : [];
      if (lost !== undefined) {
        const message = `Cannot change the voters: no member has the file '${lost.name}'. Put it again or delete it. "octopii files missing" lists all such files.`;
        throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
      }
      for (const id of lacking) if (!asked.has(id)) void ask(id);
      return `a majority of the new voters must hold every file, but node ${lacking.join(" and ")} is down or lacks some. Raise timeoutMs, or see "octopii files missing"`;
    };
    return this.#poll(attempt, findObstacle, until);
  }

  /** Waits until there is no obstacle. Returns false if there still is one at `until`. */
  async #poll(
    attempt: Attempt,
    findObstacle: () => string | null,
    until = Infinity,
  ): Promise<boolean> {
    const { clock, group, retryTimers } = this.#node;
    for (let polls = 0; ; polls++) {
      const delayMs = getBackoffMs(polls, minPollMs, maxPollMs);
      attempt.signal?.throwIfAborted();
      // Raft rejects the change with the reason why it has stopped.
      if (group.raft.stoppedBy !== null) return true;
      const { role, currentTerm } = group.raft.status();
      if (role !== "leader" || currentTerm !== attempt.term)
        throw new CoreError(
          "OCTOPII_UNAVAILABLE",
          "This node is not the leader. Retry on the leader.",
        );
      const obstacle = findObstacle();
      if (obstacle === null) return true;
      if (clock.now() + 2 * delayMs >= attempt.deadline)
        throw new CoreError("OCTOPII_TIMEOUT", `The voters were not changed: ${obstacle}.`, {
          outcome: "failed",
        });
      if (clock.now() >= until) return false;
      await retryTimers.sleep(delayMs, attempt.signal);
    }
  }
}
