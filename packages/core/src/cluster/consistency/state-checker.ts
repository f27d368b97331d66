import type { NodeId } from "@octopii/interfaces";
import type { NodeParts } from "../../context/node-parts.ts";
import { hasDigest } from "../../replication/divergence/digest-samples.ts";
import {
  DivergenceDetector,
  type HashReport,
} from "../../replication/divergence/divergence-detector.ts";
import type { Feature } from "../../types/feature.ts";
import { StateRepairer } from "./state-repairer.ts";

/** Compares this replica's state with those of the other members, and repairs it if it can. */
export class StateChecker implements Feature {
  readonly repairer: StateRepairer;
  readonly #node: NodeParts;
  readonly #detector: DivergenceDetector;

  constructor(node: NodeParts) {
    this.#node = node;
    this.#detector = new DivergenceDetector(node.config.id, node.group.alarms);
    this.repairer = new StateRepairer(node, this.#detector);
  }

  runRound(): void {
    const { raft, stateMachine, alarms } = this.#node.group;
    this.repairer.runRound();
    const failure = stateMachine.sampleDigest();
    if (failure === null) alarms.clear("digestFailed");
    else if (!alarms.get("digestFailed")) {
      const cause = stateMachine.applier.describeError("digest", failure.error);
      const message = `The state of this node is not compared with other replicas until you fix digest(). ${cause}`;
      alarms.raise({ type: "digestFailed", message });
    }
    this.#detector.updateAlarm(raft.status().configuration);
  }

  /** Returns null while this replica has no state to compare. */
  createReport(member: NodeId): HashReport | null {
    const own = this.#node.group.stateMachine.getHashes();
    return own && { ...own, hasMajority: this.#detector.outvotes(member) };
  }

  receive(member: NodeId, hashes: HashReport): void {
    const own = this.#node.group.stateMachine.getHashes();
    if (own === null) return;
    this.#detector.compare(own, member, hashes);
    this.#detector.updateAlarm(this.#node.group.raft.status().configuration);
  }

  /** Whether a majority of the voters has confirmed this node's state at an applied index. */
  isConfirmed(index: number): boolean {
    const { raft, stateMachine, alarms } = this.#node.group;
    const own = stateMachine.getHashes();
    if (own === null) return false;
    // Only commands are hashed, so no member could confirm a later entry of another kind, such as a
    // new leader's empty one. A confirmation of the last command covers those entries.
    const [, lastCommandIndex = 0] = own.results.at(-1) ?? [];
    const needsDigest =
      hasDigest(this.#node.dependencies.stateMachine) && !alarms.get("digestFailed");
    const { configuration } = raft.status();
    return this.#detector.isConfirmed(
      configuration,
      Math.min(index, lastCommandIndex),
      needsDigest,
    );
  }
}
