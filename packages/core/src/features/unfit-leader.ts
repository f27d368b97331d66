import type { NodeId } from "@octopii/interfaces";
import type { Index } from "@octopii/raft";
import { cborCodec, defineMethod, type Method, voidCodec } from "@octopii/rpc";
import type { Components, Feature } from "../components/components.js";
import {
  canApply,
  Handover,
  type HandoverParts,
  type HandoverSettings,
  handoverMethod,
} from "../leadership/handover.js";

interface Fitness {
  readonly appliedIndex: Index;
  /** The member serves calls, but may be unable to bring a follower up to date. */
  readonly isImpaired: boolean;
}

const fitnessMethod: Method<void, Fitness> = defineMethod("octopii.fitness", {
  request: voidCodec,
  response: cborCodec<Fitness>(),
});

type Parts = HandoverParts & Pick<Components, "rpc" | "events">;

/**
 * Moves the leadership from a node that cannot do the work to a voter that can. Without such a
 * voter the node keeps leading, so that an operator can still skip an entry.
 */
export class UnfitLeaderRelief implements Feature {
  readonly #context: HandoverSettings;
  readonly #parts: Parts;
  #isRunning = false;

  constructor(context: HandoverSettings, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
    parts.rpc.router.handle(fitnessMethod, () => ({
      appliedIndex: parts.group.history.appliedIndex,
      isImpaired: parts.group.storageAlarms.isImpaired,
    }));
    parts.events.emitter.on("alarm", () => this.runRound());
  }

  runRound(): void {
    const { group } = this.#parts;
    if (this.#isRunning || group.raft.leaderId !== this.#context.config.id) return;
    const isApplying = canApply(group);
    if (isApplying && !group.storageAlarms.isImpaired) return;
    this.#isRunning = true;
    const isEligible = (voter: NodeId): Promise<boolean> => this.#isFitter(voter, isApplying);
    void new Handover(this.#context, this.#parts, { isEligible }).run().then(() => {
      this.#isRunning = false;
    });
  }

  /** @param isApplying - Whether this node could apply commands when the handover began. */
  async #isFitter(voter: NodeId, isApplying: boolean): Promise<boolean> {
    const { group, memberCalls } = this.#parts;
    const options = { timeoutMs: this.#context.config.electionTimeoutMs / 2 };
    const { halt } = group.stateMachine;
    if (isApplying || halt !== null) {
      const fitness = await memberCalls.callNow(voter, fitnessMethod, undefined, options);
      // A voter that has not reached the failing entry may still halt there too.
      if (fitness.appliedIndex < (halt?.index ?? 0)) return false;
      if (isApplying && fitness.isImpaired) return false;
    }
    return memberCalls.callNow(voter, handoverMethod, undefined, options);
  }
}
