import type { NodeId } from "@octopii/interfaces";
import type { NodeParts } from "../../context/node-parts.ts";
import { statusMethod } from "../../protocol/methods.ts";
import { isImpaired } from "../../replication/storage-alarms.ts";
import type { Feature } from "../../types/feature.ts";
import { canApply, Handover, handoverMethod } from "./handover.ts";

/**
 * Moves the leadership away from a node that cannot apply commands, take a snapshot or read its
 * log, or whose state differs from the majority's. Without a healthier voter the node keeps
 * leading, so that an operator can still skip an entry.
 */
export class UnhealthyLeaderTransfer implements Feature {
  readonly #node: NodeParts;
  #isRunning = false;

  constructor(node: NodeParts) {
    this.#node = node;
    node.events.emitter.on("alarm", () => this.runRound());
  }

  runRound(): void {
    const { group } = this.#node;
    if (this.#isRunning || group.raft.leaderId !== this.#node.config.id) return;
    const isApplying = canApply(group);
    if (isApplying && !isImpaired(group.alarms.list())) return;
    this.#isRunning = true;
    const { appliedIndex } = group.history;
    const isEligible = (voter: NodeId) => this.#isHealthier(voter, isApplying, appliedIndex);
    void new Handover(this.#node, { isEligible }).run().then(() => {
      this.#isRunning = false;
    });
  }

  /** `isApplying` and `appliedIndex` are this node's condition when the handover began. */
  async #isHealthier(voter: NodeId, isApplying: boolean, appliedIndex: number): Promise<boolean> {
    const { group, memberCalls } = this.#node;
    const options = { timeoutMs: this.#node.config.electionTimeoutMs / 2 };
    const status = await memberCalls.callNow(voter, statusMethod, undefined, options);
    // The leader refuses proposals while the target of a transfer catches up. A leader that cannot
    // read its log or take a snapshot may never bring it up to date, so each attempt would only
    // block writes. Choose a voter that already has the entries.
    if (status.lastIndex < appliedIndex) return false;
    // A voter that has not reached the failing entry may still halt there too.
    if (status.appliedIndex < (group.stateMachine.halt?.index ?? 0)) return false;
    if (isApplying && isImpaired(status.alarms)) return false;
    return memberCalls.callNow(voter, handoverMethod, undefined, options);
  }
}
