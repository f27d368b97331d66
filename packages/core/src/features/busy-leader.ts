import { sleep } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { cborCodec, defineMethod, type Method, voidCodec } from "@octopii/rpc";
import type { Components, Feature, Settings } from "../components/components.js";
import {
  Handover,
  type HandoverParts,
  type HandoverSettings,
  handoverMethod,
} from "../leadership/handover.js";

/** A turn of the event loop that takes this long is slow. A write needs about seven turns. */
const slowTurnMs = 100;
/** A process is busy once this many turns in a row were slow, which one long pause is not. */
const minSlowTurns = 3;
/** A voter is idle if a timer of `idleProbeMs` is at most `maxIdleDelayMs` late. */
const idleProbeMs = 150;
const maxIdleDelayMs = 25;
/**
 * How long after a leader was busy its successor keeps the leadership. A load that follows the
 * leader would otherwise move it without end.
 */
const settleMs = 30_000;

/** Measures the receiver's event loop now, and returns whether it is idle. */
export const idleMethod: Method<void, boolean> = defineMethod("octopii.idle", {
  request: voidCodec,
  response: cborCodec<boolean>(),
});

type Context = HandoverSettings & Settings<"mayHandOverTo">;
type Parts = HandoverParts & Pick<Components, "rpc">;

/** Measures this node's event loop, and moves the leadership from a busy node to an idle voter. */
export class BusyLeaderRelief implements Feature {
  /** The duration of the last turn that was measured, in milliseconds. */
  turnMs = 0;
  readonly #context: Context;
  readonly #parts: Parts;
  #isRunning = false;
  #settlesAt = -Infinity;

  constructor(context: Context, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
    const { clock, scheduler } = context.dependencies;
    // Use a timer, because a busy process also has short turns between its long ones.
    parts.rpc.router.handle(idleMethod, async (_, { signal }) => {
      const startedAt = clock.now();
      await sleep(scheduler, idleProbeMs, signal);
      return clock.now() - startedAt <= idleProbeMs + maxIdleDelayMs;
    });
  }

  /** Records the {@link turnMs} of another member. */
  receive(from: NodeId, turnMs: number): void {
    if (turnMs >= slowTurnMs && from === this.#parts.group.raft.leaderId)
      this.#settlesAt = this.#context.dependencies.clock.now() + settleMs;
  }

  runRound(): void {
    if (this.#isRunning || this.#parts.group.raft.status().configuration.voters.length <= 1) return;
    this.#isRunning = true;
    void this.#relieveIfBusy().then(() => {
      this.#isRunning = false;
    });
  }

  async #relieveIfBusy(): Promise<void> {
    // The round starts in the middle of a turn. If the rest of that turn is slow, it counts as the
    // first slow turn. If it is short, it proves nothing, and the count starts with the next turn.
    const isRestOfTurnSlow = await this.#areTurnsSlow(1);
    if (!isRestOfTurnSlow && !(await this.#areTurnsSlow(1))) return;
    const { clock, logger } = this.#context.dependencies;
    const handover = new Handover(this.#context, this.#parts, {
      isEligible: (voter) => this.#isIdleSuccessor(voter),
      onTransfer: (target) =>
        logger.warn(
          { target, turnMs: this.turnMs },
          "Event loop is busy; handing the leadership to an idle voter",
        ),
      // Every step is slow in a busy process. The probes and the transfer have their own timeouts.
      timeoutMs: Infinity,
    });
    // Each message takes a turn too, so the voters are asked during the measurement.
    void handover.prepare();
    if (!(await this.#areTurnsSlow(minSlowTurns - 1))) return;
    if (this.#parts.group.raft.leaderId !== this.#context.config.id) return;
    // If this node has been busy since it took over, the load follows the leader.
    if (clock.now() < this.#settlesAt) this.#settlesAt = clock.now() + settleMs;
    else await handover.run();
  }

  async #areTurnsSlow(count: number): Promise<boolean> {
    const { clock, scheduler } = this.#context.dependencies;
    for (let turns = 0; turns < count; turns++) {
      const startedAt = clock.now();
      await new Promise<void>((resolve) => scheduler.nextTurn(resolve));
      this.turnMs = Math.round(clock.now() - startedAt);
      if (this.turnMs < slowTurnMs) return false;
    }
    return true;
  }

  /** Asks now instead of using the reports, because all nodes may have become busy at once. */
  async #isIdleSuccessor(voter: NodeId): Promise<boolean> {
    const { config, dependencies } = this.#context;
    if (!dependencies.mayHandOverTo(voter)) return false;
    const options = { timeoutMs: config.electionTimeoutMs + 4 * this.turnMs };
    const answers = [idleMethod, handoverMethod].map(async (method) =>
      this.#parts.memberCalls.callNow(voter, method, undefined, options),
    );
    return (await Promise.all(answers)).every(Boolean);
  }
}
