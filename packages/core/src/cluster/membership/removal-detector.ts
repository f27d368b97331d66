import type { NodeId } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import type { NodeParts } from "../../context/node-parts.ts";
import { toCallerError } from "../../protocol/error-mapping.ts";
import { statusMethod } from "../../protocol/methods.ts";
import { isCoreError } from "../../types/errors.ts";
import { type Feature, roundMs } from "../../types/feature.ts";
import { formatAddCommand } from "./join-cluster.ts";

/** More rounds than an ordinary election takes. */
const minLeaderlessRounds = 3;

/** A member's status, or its refusal to serve a removed node, which does not say how old it is. */
type Report = { readonly appliedIndex: number; readonly isListed: boolean } | "refused";

/** Follows the newest status, unless refusals outnumber the statuses that list this node. */
export function isRemovalLikely(reports: readonly Report[]): boolean {
  const statuses = reports.filter((report) => report !== "refused");
  const [newest] = statuses.sort((a, b) => b.appliedIndex - a.appliedIndex);
  const refusals = reports.length - statuses.length;
  return newest?.isListed === false || refusals > statuses.filter((one) => one.isListed).length;
}

/**
 * Finds out whether this node was removed while it was unreachable. No leader sends it that entry,
 * so it polls the members for as long as it has no leader. A member may be stale, so the result
 * affects only errors and the status, and the next poll or a leader replaces it.
 */
export class RemovalDetector implements Feature {
  /** Whether a member reports a removal that this node has not applied. */
  isRemoved = false;
  readonly #node: NodeParts;
  #leaderlessRounds = 0;

  constructor(node: NodeParts) {
    this.#node = node;
  }

  runRound(): void {
    const { raft } = this.#node.group;
    const isCutOff = raft.leaderId === 0 && raft.isMember(this.#node.config.id);
    this.#leaderlessRounds = isCutOff ? this.#leaderlessRounds + 1 : 0;
    if (!isCutOff) this.#record(false);
    else if (this.#leaderlessRounds >= minLeaderlessRounds) void this.#poll();
  }

  async #poll(): Promise<void> {
    const { raft } = this.#node.group;
    const { id, configuration } = raft.status();
    const others = listMembers(configuration).filter((member) => member !== id);
    const answers = await Promise.all(others.map((one) => this.#fetchReport(one)));
    const reports = answers.filter((answer) => answer !== null);
    if (raft.leaderId === 0 && reports.length > 0) this.#record(isRemovalLikely(reports));
  }

  /** Returns null if the member does not know, or does not respond. */
  async #fetchReport(member: NodeId): Promise<Report | null> {
    const { memberCalls, group } = this.#node;
    try {
      // With `discovery`, a removed node may read the status.
      const status = await memberCalls.callNow(member, statusMethod, undefined, {
        timeoutMs: roundMs,
      });
      const { id, appliedIndex } = group.raft.status();
      // A member that is behind this node may not have applied this node's addition, so its list
      // proves no removal. Until this node has applied an entry, it cannot make that comparison.
      if (appliedIndex === 0 || status.appliedIndex < appliedIndex) return null;
      const isListed = status.members.some((one) => one.id === id);
      return { appliedIndex: status.appliedIndex, isListed };
    } catch (cause) {
      const error = toCallerError(cause);
      return isCoreError(error) && error.details.role === "removed" ? "refused" : null;
    }
  }

  #record(isRemoved: boolean): void {
    if (isRemoved === this.isRemoved) return;
    this.isRemoved = isRemoved;
    this.#node.group.raft.setRemoved(isRemoved);
    if (!isRemoved) return;
    const { config, logger } = this.#node;
    logger.warn(
      {},
      `A member reports that this node was removed from the cluster. Stop it, or add it again with ${formatAddCommand(config)}.`,
    );
  }
}
