import { settlesWithin } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import type { Method } from "@octopii/rpc";
import type { NodeParts } from "../../context/node-parts.ts";
import { defineNullaryMethod } from "../../protocol/methods.ts";
import type { RaftGroup } from "../../replication/raft-group.ts";
import type { Alarm } from "../../types/events.ts";

/** Returns whether the receiving member can take over the leadership. */
export const handoverMethod: Method<void, boolean> = defineNullaryMethod("octopii.handover");

/** How often a wait checks whether it can still succeed. Success itself ends it immediately. */
const checkIntervalMs = 5;
/** How long to wait for a more up-to-date voter once another has responded. */
const maxPreferenceMs = 20;

/** A member with one of these alarms declines the leadership. */
const disqualifyingAlarms: readonly Alarm["type"][] = ["stateDamaged", "snapshotSlow"];

/**
 * Whether this node is able to apply commands now, with the same results as the majority. Callers
 * receive the leader's results, and the leader of a typed state machine logs changes that it has
 * computed from its own state. An outvoted leader would therefore spread that state.
 */
export function canApply({ stateMachine, alarms, isOutvoted }: RaftGroup): boolean {
  if (isOutvoted) return false;
  return stateMachine.halt === null && !disqualifyingAlarms.some((type) => alarms.get(type));
}

interface HandoverOptions {
  /**
   * Whether a voter may become the leader. It must settle in bounded time, and a rejection means
   * no. Default: the voter's response to {@link handoverMethod}.
   */
  readonly isEligible?: (voter: NodeId) => boolean | Promise<boolean>;
  /** Called before each transfer. */
  readonly onTransfer?: (target: NodeId) => void;
  /** Default: three election timeouts, and at most half of `closeTimeoutMs`. */
  readonly timeoutMs?: number;
}

/**
 * One attempt to move the leadership to the most up-to-date eligible voter, whatever the reason.
 * Each step ends at a shared deadline, or as soon as too few members are connected for it to
 * succeed. None rejects. Source: Raft thesis §3.10.
 */
export class Handover {
  readonly deadline: number;
  readonly #node: NodeParts;
  readonly #options: HandoverOptions;
  readonly #tried = new Set<NodeId>();
  /** The choice that {@link prepare} has started. */
  #firstChoice: Promise<NodeId | null> | null = null;

  constructor(node: NodeParts, options: HandoverOptions = {}) {
    const { electionTimeoutMs, closeTimeoutMs } = node.config;
    const { timeoutMs = Math.min(3 * electionTimeoutMs, closeTimeoutMs / 2) } = options;
    this.#node = node;
    this.#options = options;
    this.deadline = node.clock.now() + timeoutMs;
  }

  /** Chooses the successor now, so that {@link run} starts without a round trip. */
  async prepare(): Promise<void> {
    if (this.#canTransfer()) this.#firstChoice = this.#chooseSuccessor();
    await this.#firstChoice;
  }

  /** Tries each eligible voter in turn, for as long as this node leads. */
  async run(): Promise<void> {
    const { raft } = this.#node.group;
    const { logger } = this.#node;
    while (this.#canTransfer()) {
      const target = await (this.#firstChoice ?? this.#chooseSuccessor());
      this.#firstChoice = null;
      if (target === null || !this.#canTransfer()) break;
      this.#tried.add(target);
      this.#options.onTransfer?.(target);
      const transfer = raft.transferLeadership(target).then(
        () => logger.info({ target }, "Leadership handed over"),
        (error: unknown) => {
          if (raft.status().role === "leader" && this.isConnected(target))
            logger.warn({ error, target }, "Leadership handover failed");
        },
      );
      await this.wait(transfer, () => this.hasQuorum() && this.isConnected(target));
    }
  }

  /** Waits until the deadline at most, and returns whether `work` has settled. */
  async wait(work: Promise<unknown>, canSucceed: () => boolean): Promise<boolean> {
    const { clock, scheduler } = this.#node;
    const { raft } = this.#node.group;
    while (clock.now() < this.deadline && raft.stoppedBy === null && canSucceed())
      if (await settlesWithin(work, checkIntervalMs, scheduler)) return true;
    return false;
  }

  isConnected(member: NodeId): boolean {
    return member !== this.#node.config.id && this.#node.peers.connectionTo(member) !== null;
  }

  hasQuorum(): boolean {
    const { voters } = this.#node.group.raft.status().configuration;
    const reachable = voters.filter((id) => id === this.#node.config.id || this.isConnected(id));
    return reachable.length > voters.length / 2;
  }

  #canTransfer(): boolean {
    const { leaderId, stoppedBy } = this.#node.group.raft;
    return leaderId === this.#node.config.id && stoppedBy === null && this.hasQuorum();
  }

  async #chooseSuccessor(): Promise<NodeId | null> {
    const { configuration, progress } = this.#node.group.raft.status();
    const candidates = progress
      .filter(({ id }) => configuration.voters.includes(id) && !this.#tried.has(id))
      .filter(({ id, voteWaitsFor }) => voteWaitsFor === undefined && this.isConnected(id))
      .sort((a, b) => b.matchIndex - a.matchIndex);
    if (candidates.length === 0) return null;
    // The candidates are probed together, so that a silent one does not delay the choice. The wait
    // ends when all have responded, when one with the longest log is eligible, or `maxPreferenceMs`
    // after any other proved eligible.
    const { clock } = this.#node;
    const able = new Set<NodeId>();
    let preferUntil = Number.POSITIVE_INFINITY;
    const isDecided = new Promise<unknown>((resolve) => {
      const probes = candidates.map(async ({ id, matchIndex }) => {
        if (!(await this.#isEligible(id))) return;
        able.add(id);
        if (matchIndex === candidates[0]?.matchIndex) resolve(null);
        preferUntil = Math.min(preferUntil, clock.now() + maxPreferenceMs);
      });
      void Promise.all(probes).then(resolve);
    });
    await this.wait(isDecided, () => clock.now() < preferUntil);
    if (clock.now() >= this.deadline) return null;
    return candidates.find(({ id }) => able.has(id))?.id ?? null;
  }

  async #isEligible(voter: NodeId): Promise<boolean> {
    const { isEligible } = this.#options;
    const timeoutMs = this.#node.config.electionTimeoutMs / 2;
    try {
      if (isEligible !== undefined) return await isEligible(voter);
      return await this.#node.memberCalls.callNow(voter, handoverMethod, undefined, { timeoutMs });
    } catch {
      // A voter that does not respond cannot lead, even if it is connected.
      return false;
    }
  }
}
