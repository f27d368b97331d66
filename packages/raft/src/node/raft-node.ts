import { maxTimerMs } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { type Configuration, type ConfigurationChange, membersOf } from "../configuration/index.js";
import { isNodeId } from "../configuration/validate.js";
import type { ChangeRequest, RaftStatus } from "../core/input-output.js";
import { RaftError } from "../errors.js";
import type { Index, SnapshotMetadata } from "../types.js";
import type { Assembly } from "./assembly.js";
import { changeOf } from "./calls/changes.js";
import {
  type ChangeOptions,
  type LearnerOptions,
  type ReadOptions,
  timeLeft,
  type Waiter,
  type WaitOptions,
} from "./calls/waiter.js";
import {
  busy,
  entryTooLarge,
  isChange,
  misuseOf,
  notAChange,
  notANodeId,
  notBytes,
  notLeader,
} from "./refusals.js";
import { within } from "./within.js";

/**
 * One replica in its process: a `RaftCore`, driven over the ports. Everything that arrives within a
 * turn of the event loop becomes one input; of its output, one write goes to storage while one
 * batch per peer goes to the network.
 */
export class RaftNode<Result> {
  readonly #parts: Assembly<Result>;
  #closing: Promise<void> | null = null;

  constructor(parts: Assembly<Result>) {
    this.#parts = parts;
  }

  /**
   * Appends a command to the replicated log; resolves with the result of this node's own state
   * machine once the command is committed and applied here. A follower passes it on to the leader.
   * @param command - belongs to the log from now on: do not change it.
   * @throws {RaftError} `NOT_LEADER` while nobody leads, `BUSY`, `TRANSFERRING`, `ENTRY_TOO_LARGE`,
   *   `LEADERSHIP_LOST`, `TIMEOUT`, `STOPPED`; `outcome` tells whether the command may have been
   *   committed all the same. A `TypeError` or `RangeError` for what the types forbid.
   */
  propose(command: Uint8Array, options: WaitOptions = byDefault): Promise<Result> {
    return new Promise<Result>((resolve, reject) => {
      const waiter = this.#parts.waiter(options, resolve, reject);
      if (waiter === null) return;
      const { callers, config, coreConfig } = this.#parts;
      const { maxEntryBytes } = coreConfig;
      if (!(command instanceof Uint8Array)) return waiter.reject(notBytes(command));
      if (command.length > maxEntryBytes)
        return callers.refuse(
          waiter,
          "entryTooLarge",
          entryTooLarge(command.length, maxEntryBytes),
        );
      if (callers.proposalCount >= config.maxQueuedProposals)
        return callers.refuse(waiter, "busy", busy("proposals"));
      callers.proposals.enqueue(command, waiter);
      this.#parts.driver.wake();
    });
  }

  /**
   * Waits until this replica's state machine has applied all that was committed when the call was
   * made, anywhere in the group: reading the state then is linearizable. Works on leaders and
   * followers. Source: thesis §6.4. Read before you wait for anything else, or have `restore` build
   * aside and swap at its end: a snapshot may come at any time.
   * @returns the read index.
   * @throws {RaftError} `NOT_LEADER` if nobody leads who could confirm it, `NOT_MEMBER`, `BUSY`,
   *   `TIMEOUT`, `STOPPED`.
   */
  readIndex(options: ReadOptions = {}): Promise<Index> {
    return this.#wait<Index>(options, (waiter) => {
      if (this.#parts.callers.reads.count >= this.#parts.config.maxQueuedProposals)
        return waiter.reject(busy("reads"));
      this.#parts.callers.reads.enqueue(
        waiter,
        this.#parts.ports.clock.now(),
        options.lease ?? false,
      );
    });
  }

  /**
   * Changes the membership; resolves with the configuration once it is in effect and a quorum of
   * its voters holds that on disk, so that whoever was taken out may be switched off. A joint
   * configuration that is left by itself has been left then; one of an `explicit` transition stays.
   * Only the leader takes changes, one after the other. Source: RULE 6 of the design.
   * @throws {RaftError} `CHANGE_REJECTED`, and as {@link propose}.
   */
  changeMembership(
    change: ConfigurationChange,
    options: ChangeOptions = {},
  ): Promise<Configuration> {
    return this.#change(change, options, {});
  }

  #change(
    change: ConfigurationChange,
    options: ChangeOptions,
    demands: Pick<ChangeRequest, "mustKeepVotes" | "mustGainVotes">,
  ): Promise<Configuration> {
    return this.#wait<Configuration>(options, (waiter) => {
      if (!isChange(change)) return waiter.reject(notAChange());
      const { force = false, membersOnly: mustBeMembers = false } = options;
      this.#parts.callers.changes.enqueue(
        { change, mustKeepQuorum: !force, mustBeMembers, ...demands },
        waiter,
      );
    });
  }

  /** Adds a member without a vote, or takes a voter's vote away, unless you have it `keepVote`. */
  async addLearner(id: NodeId, options: LearnerOptions = {}): Promise<Configuration> {
    return this.#change(changeOf("addLearner", id, options.context), options, {
      mustKeepVotes: options.keepVote === true,
    });
  }

  /**
   * Gives a member a vote: adds it as a learner if it is none yet, waits until it has caught up,
   * and promotes it. Without `timeoutMs` that takes as long as it must, a large snapshot included:
   * the call ends when the member has stood still for `requestTimeoutMs`.
   * @throws {RaftError} `CATCH_UP_FAILED`, and as {@link changeMembership}. It stays a learner
   *   then.
   */
  async addVoter(
    id: NodeId,
    options: ChangeOptions & { readonly context?: Uint8Array } = {},
  ): Promise<Configuration> {
    const left = timeLeft(options, this.#parts.ports.clock);
    // One that votes already is proposed all the same: its context may be news, and our own view
    // may be of yesterday.
    const isTold =
      !this.#parts.core.status().configuration.voters.includes(id) &&
      (await this.#addCaughtUp(id, left));
    // Whoever was removed meanwhile may be switched off, and gets no vote.
    return this.changeMembership(changeOf("addVoter", id, isTold ? undefined : options.context), {
      ...left(),
      membersOnly: true,
    });
  }

  /**
   * Takes a member out, which may be switched off then. A leader that removes itself hands
   * leadership over.
   */
  async removeMember(id: NodeId, options: ChangeOptions = {}): Promise<Configuration> {
    return this.changeMembership(changeOf("removeNode", id), options);
  }

  /**
   * Replaces a voter in one joint change. The new node first catches up as a learner, so the group
   * never has fewer voters than before. Waits like {@link addVoter}.
   * @throws {RaftError} `CHANGE_REJECTED` if the old node is not a voter (`details.rejection` is
   *   `notVoter`) or the new node already is (`alreadyVoter`), and the errors of
   *   {@link changeMembership}.
   */
  async replaceMember(
    oldId: NodeId,
    newId: NodeId,
    options: ChangeOptions & { readonly context?: Uint8Array } = {},
  ): Promise<Configuration> {
    if (oldId === newId)
      throw new RangeError(
        `Node ${oldId} cannot take its own place; give the newcomer another id.`,
      );
    const left = timeLeft(options, this.#parts.ports.clock);
    const { voters } = this.#parts.core.status().configuration;
    if (
      this.#parts.core.leaderId === this.#parts.id &&
      (!voters.includes(oldId) || voters.includes(newId))
    ) {
      const fact = voters.includes(newId)
        ? `node ${newId} votes already`
        : `node ${oldId} does not vote`;
      const isMade = voters.includes(newId) && !voters.includes(oldId);
      const remedy = isMade
        ? `If that was interrupted, removeMember(${oldId}) completes it.`
        : "Add or remove members one by one instead.";
      const message = `Node ${newId} cannot take the place of node ${oldId}: ${fact}. ${remedy}`;
      throw new RaftError("OCTOPII_RAFT_CHANGE_REJECTED", message, {
        outcome: "failed",
        details: { rejection: voters.includes(newId) ? "alreadyVoter" : "notVoter" },
      });
    }
    const context = (await this.#addCaughtUp(newId, left)) ? undefined : options.context;
    const newcomer = {
      type: "addVoter",
      nodeId: newId,
      ...(context !== undefined && { context }),
    } as const;
    return this.#change(
      { transition: "auto", changes: [newcomer, { type: "removeNode", nodeId: oldId }] },
      { ...left(), membersOnly: true },
      { mustGainVotes: true },
    );
  }

  /**
   * As leader, brings `target` up to date and has it elected; resolves when it leads. Proposals are
   * refused meanwhile.
   * @throws {RaftError} `TRANSFER_FAILED` after an election timeout, or at once if `target` cannot
   *   lead; an election timeout after this node has stepped down, with the outcome unknown, if
   *   nobody is known to lead; `NOT_LEADER`.
   */
  transferLeadership(target: NodeId, options: WaitOptions = {}): Promise<void> {
    return this.#wait<void>(options, (waiter) => {
      if (!isNodeId(target)) return waiter.reject(notANodeId(target));
      if (this.#parts.core.leaderId !== this.#parts.id)
        return waiter.reject(notLeader(this.#parts.core.leaderId));
      const { transferTo } = this.#parts.inbox;
      if (transferTo !== undefined && transferTo !== target)
        this.#parts.callers.transfers.replaced(transferTo);
      this.#parts.callers.transfers.add(target, waiter);
      this.#parts.inbox.transferTo = target;
    });
  }

  /**
   * Takes a snapshot of the state machine as it is now, whatever the policy says, and compacts the
   * log behind it. While one is being taken already, it is that one which is waited for.
   * @throws {RaftError} `SNAPSHOT_FAILED`, `TIMEOUT`, `STOPPED`; by the latter two it may come to
   *   be all the same.
   */
  snapshot(options: WaitOptions = {}): Promise<SnapshotMetadata> {
    return this.#wait<SnapshotMetadata>(options, (waiter) => this.#parts.snapshotCalls.add(waiter));
  }

  /**
   * Campaigns at once, by pre-vote if so configured. Does nothing on a leader or a non-voter; a
   * campaign that is under way goes on, for one that is begun anew each time never comes to its
   * end. It also does nothing while this node has a change of the membership, or after a start its
   * log, yet to apply, or while it restores, hangs, or shields a lease, as it does for an election
   * timeout after each start with `leaseReads`: the event `campaignSkipped` says which. Call again
   * then.
   */
  campaign(): void {
    this.#parts.inbox.campaign = true;
    this.#parts.driver.wake();
  }

  /**
   * Whether silence makes this replica campaign; it does until told otherwise, and again after each
   * start. One that does not still votes, and still campaigns when told to, by {@link campaign} or
   * by a leader that hands over to it.
   */
  setElectionEnabled(isEnabled: boolean): void {
    this.#parts.inbox.enableElection = isEnabled;
    this.#parts.driver.wake();
  }

  /**
   * As a follower, forgets the leader, so that it helps to elect another without waiting. Does
   * nothing where leases are in use.
   */
  forgetLeader(): void {
    this.#parts.inbox.forgetLeader = true;
    this.#parts.driver.wake();
  }

  /**
   * Resolves as soon as this replica knows of a leader, with its id; at once if it does already.
   * @throws {RaftError} `NOT_MEMBER` on a node that was removed, `TIMEOUT`, `STOPPED`, `BUSY`.
   */
  waitForLeader(options: WaitOptions = {}): Promise<NodeId> {
    return this.#wait<NodeId>(options, (waiter) => this.#parts.callers.waitForLeader(waiter));
  }

  /** Who leads, as far as this replica knows; 0 when unknown. */
  get leaderId(): NodeId {
    return this.#parts.core.leaderId;
  }

  /** A replica's own view of its group; of one that was closed or has stopped, its last. */
  status(): RaftStatus {
    return this.#parts.status();
  }

  /** Why the node stopped by itself, or null. */
  get stoppedBy(): unknown {
    return this.#parts.stoppedBy;
  }

  /**
   * Promises nothing from here on, as after a failed write: for whoever learns that what this node
   * holds cannot be trusted. Close it all the same.
   */
  fail(error: unknown): void {
    this.#parts.fail(error);
  }

  /**
   * Leaves quietly: settles every pending call, stores the commit index, and waits for storage and
   * the state machine. What they have not brought to an end by the deadline is left to them, with a
   * warning: give the next process, or node, a state machine of its own. A leader does not hand
   * over: call {@link transferLeadership} before, or the others are without one for an election
   * timeout or two. Repeatable; rejects with the reason of `signal`, or with a `RangeError` for a
   * deadline that is none, and then the node is closed all the same.
   */
  async close({
    signal,
    timeoutMs = this.#parts.config.requestTimeoutMs,
  }: WaitOptions = {}): Promise<void> {
    this.#closing ??= this.#parts.close();
    const misuse = misuseOf({ timeoutMs });
    if (misuse !== null) throw misuse;
    const { logger, scheduler } = this.#parts.ports;
    const late = (): void =>
      logger?.warn(
        { id: this.#parts.id },
        "Closed, though its storage or state machine still works.",
      );
    await within(
      this.#closing,
      { timeoutMs: Math.min(timeoutMs, maxTimerMs), signal },
      scheduler,
      late,
    );
  }

  /**
   * Waits until a learner is close behind. @param left - the options, with what is left of the
   * call's time.
   * @returns whether it was added here, with its context: until it gets its vote, which may take
   *   long, there may be news of that.
   */
  async #addCaughtUp(
    id: NodeId,
    left: () => ChangeOptions & { readonly context?: Uint8Array },
  ): Promise<boolean> {
    const isNew = !membersOf(this.#parts.core.status().configuration).includes(id);
    if (isNew)
      await this.#change(changeOf("addLearner", id, left().context), left(), {
        mustKeepVotes: true,
      });
    await this.#caughtUp(id, left());
    return isNew;
  }

  #caughtUp(id: NodeId, limits: WaitOptions): Promise<void> {
    const patienceMs = limits.timeoutMs === undefined ? this.#parts.config.requestTimeoutMs : null;
    return this.#wait<void>(limits, (waiter) => {
      const { leaderId } = this.#parts.core;
      if (leaderId !== this.#parts.id) return waiter.reject(notLeader(leaderId));
      this.#parts.callers.catchUp.add(
        id,
        waiter,
        this.#parts.core.status().lastIndex,
        this.#parts.ports.clock.now(),
        patienceMs,
      );
    });
  }

  #wait<Value>(options: WaitOptions, begin: (waiter: Waiter<Value>) => void): Promise<Value> {
    return new Promise<Value>((resolve, reject) => {
      const waiter = this.#parts.waiter(options, resolve, reject);
      if (waiter === null) return;
      if (
        this.#parts.callers.controlCount + this.#parts.snapshotCalls.count >=
        this.#parts.config.maxQueuedProposals
      )
        return waiter.reject(busy("calls"));
      begin(waiter);
      this.#parts.driver.wake();
    });
  }
}

/** One for all calls: most say nothing, and there are many. */
const byDefault: WaitOptions = {};
