import type { NodeId } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import { toCallerError } from "../../protocol/error-mapping.js";
import { statusMethod } from "../../protocol/methods.js";
import { isCoreError } from "../../types/errors.js";
import type { NodeContext, RunningNode } from "../node-context.js";

/** More rounds than an ordinary election takes. */
const minLeaderlessRounds = 3;

/**
 * Finds out whether this node was removed while it was unreachable. No leader sends it that entry,
 * so it polls the members for as long as it has no leader. A member may be stale, so the result
 * affects only errors and the status, and the next poll or a leader replaces it.
 */
export class RemovalDetector {
  /** Whether a member reports a removal that this node has not applied. */
  isRemoved = false;
  readonly #context: NodeContext;
  readonly #running: Pick<RunningNode, "memberCalls" | "group">;
  #leaderlessRounds = 0;

  constructor(context: NodeContext, running: Pick<RunningNode, "memberCalls" | "group">) {
    this.#context = context;
    this.#running = running;
  }

  /** @param timeoutMs - How long to wait for the members' responses. */
  runRound(timeoutMs: number): void {
    const { raft } = this.#running.group;
    const isCutOff = raft.leaderId === 0 && raft.isMember(this.#context.config.id);
    this.#leaderlessRounds = isCutOff ? this.#leaderlessRounds + 1 : 0;
    if (!isCutOff) this.#record(false);
    else if (this.#leaderlessRounds >= minLeaderlessRounds) void this.#poll(timeoutMs);
  }

  async #poll(timeoutMs: number): Promise<void> {
    const { raft } = this.#running.group;
    const { id, configuration } = raft.status();
    const others = listMembers(configuration).filter((member) => member !== id);
    const reports = await Promise.all(others.map((one) => this.#fetchIsRemoved(one, timeoutMs)));
    if (raft.leaderId === 0 && reports.some((report) => report !== null))
      this.#record(reports.includes(true));
  }

  /** Returns null if the member does not know, or does not respond. */
  async #fetchIsRemoved(member: NodeId, timeoutMs: number): Promise<boolean | null> {
    const { memberCalls, group } = this.#running;
    try {
      // With `discovery`, a removed node may read the status.
      const status = await memberCalls.callNow(member, statusMethod, undefined, { timeoutMs });
      const { id, appliedIndex } = group.raft.status();
      if (appliedIndex === 0 || status.appliedIndex < appliedIndex) return null;
      return !status.members.some((one) => one.id === id);
    } catch (cause) {
      const error = toCallerError(cause);
      return isCoreError(error) && error.details.role === "removed" ? true : null;
    }
  }

  #record(isRemoved: boolean): void {
    if (isRemoved === this.isRemoved) return;
    this.isRemoved = isRemoved;
    this.#running.group.raft.setRemoved(isRemoved);
    if (!isRemoved) return;
    const { config, dependencies } = this.#context;
    dependencies.logger.warn(
      {},
      `A member reports that this node was removed from the cluster. Stop it, or add it again with "octopii members add ${config.id} ${config.address}".`,
    );
  }
}
