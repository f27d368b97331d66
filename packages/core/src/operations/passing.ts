import type { NodeId } from "@octopii/interfaces";
import type { CallOptions } from "../call-options.js";
import { CoreError, isCoreError } from "../errors.js";
import type { Attempts } from "../service/retry.js";
import { operateOnLeader } from "./on-leader.js";
import { type OperationMessage, operateMethod, operationProblem } from "./request.js";
import type { Decider } from "./skip-entry.js";

/** A node's part in an operation: carry it out as leader, or pass it on to the one that leads. */
interface Passing {
  readonly id: NodeId;
  /** @throws {CoreError} `NOT_RUNNING` */
  expectRunning(): Decider;
  attempts(options: CallOptions): Attempts;
}

export async function operateOrPassOn(
  { id, expectRunning, attempts }: Passing,
  { request, isPassedOn }: OperationMessage,
  options: CallOptions,
): Promise<void> {
  const problem = operationProblem(request);
  if (problem !== null) throw new CoreError("OCTOPII_CORE_CHANGE_REFUSED", problem);
  const tries = attempts(options);
  // What another has passed on goes no further: while views of the leader differ, it would go in circles.
  if (isPassedOn) return tries.once((limits) => operateOnLeader(expectRunning(), request, limits));
  const attempt = async (limits: Attempts["options"]): Promise<void> => {
    const running = expectRunning();
    const { leaderId } = running.raft;
    if (leaderId === id || leaderId === 0) return operateOnLeader(running, request, limits);
    return running.memberCalls.callNow(
      leaderId,
      operateMethod,
      { request, isPassedOn: true },
      limits,
    );
  };
  try {
    await tries.run(attempt);
  } catch (error) {
    const isAnswerLost =
      isCoreError(error, "OCTOPII_CORE_UNAVAILABLE") && error.outcome === "unknown";
    if (request.type !== "updateAddress" || !isAnswerLost) throw error;
    // A move of this node or the leader may close the connection between the two before the answer has passed. Twice is as good as once.
    await tries.run(attempt, true).catch((later: unknown) => {
      // That the repetition did nothing says nothing of the first time.
      throw isCoreError(later) ? error : later;
    });
  }
}
