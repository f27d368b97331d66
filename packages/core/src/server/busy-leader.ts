import { sleep } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { cborCodec, defineMethod, type Method, voidCodec } from "@octopii/rpc";
import { handoverMethod } from "./handover.js";
import type { NodeContext, RunningNode } from "./node-context.js";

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

/** Measures this node's event loop, and moves the leadership from a busy node to an idle voter. */
export class BusyLeaderRelief {
  /** The duration of the last turn that was measured, in milliseconds. */
  turnMs = 0;
  readonly #context: NodeContext;
  readonly #running: Pick<RunningNode, "group" | "memberCalls">;
  #isRunning = false;
  #settlesAt = -Infinity;

  constructor(context: NodeContext, running: Pick<RunningNode, "rpc" | "group" | "memberCalls">) {
    this.#context = context;
    this.#running = running;
    const { clock, scheduler } = context.dependencies;
    // Use a timer, because a busy process also has short turns between its long ones.
    running.rpc.router.handle(idleMethod, async (_, { signal }) => {
      const startedAt = clock.now();
      await sleep(scheduler, idleProbeMs, signal);
      return clock.now() - startedAt <= idleProbeMs + maxIdleDelayMs;
    });
  }

  /** Records the {@link turnMs} of another member. */
  receive(from: NodeId, turnMs: number): void {
    if (turnMs >= slowTurnMs && from === this.#running.group.raft.leaderId)
      this.#settlesAt = this.#context.dependencies.clock.now() + settleMs;
  }

  /** Call it about once a second. Never rejects. */
  async runRound(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    // The first measurement covers only the rest of this turn, so a short one proves nothing.
    if ((await this.#areTurnsSlow(1)) || (await this.#areTurnsSlow(1))) {
      // Each message takes a turn too, so the voters are asked during the measurement.
      const target = this.#isLeader ? this.#findIdleVoter() : null;
      if ((await this.#areTurnsSlow(minSlowTurns - 1)) && this.#isLeader)
        await this.#handOver(target);
    }
    this.#isRunning = false;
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

  get #isLeader(): boolean {
    const { raft } = this.#running.group;
    return raft.stoppedBy === null && raft.leaderId === this.#context.config.id;
  }

  async #handOver(finding: Promise<NodeId | null> | null): Promise<void> {
    const { clock, logger } = this.#context.dependencies;
    const now = clock.now();
    if (now < this.#settlesAt) {
      // This node has been busy since it took over, so the load follows the leader.
      this.#settlesAt = now + settleMs;
      return;
    }
    const target = await finding;
    if (target === null || !this.#isLeader) return;
    const fields = { target, turnMs: this.turnMs };
    logger.warn(fields, "Event loop is busy; handing the leadership to an idle voter");
    await this.#running.group.raft.transferLeadership(target).catch((error: unknown) => {
      if (this.#isLeader) logger.warn({ error, target }, "Leadership handover failed");
    });
  }

  /** Never rejects. */
  async #findIdleVoter(): Promise<NodeId | null> {
    const { config, dependencies } = this.#context;
    const { mayHandOverTo } = dependencies;
    const { group, memberCalls } = this.#running;
    const { configuration, progress } = group.raft.status();
    const candidates = progress
      .filter(
        ({ id }) => id !== config.id && configuration.voters.includes(id) && mayHandOverTo(id),
      )
      .sort((a, b) => b.matchIndex - a.matchIndex);
    // Ask now instead of using the reports, because all nodes may have become busy at once.
    const options = { timeoutMs: config.electionTimeoutMs + 4 * this.turnMs };
    const probes = candidates.map(async ({ id }) => {
      const answers = [idleMethod, handoverMethod].map(async (method) =>
        memberCalls.callNow(id, method, undefined, options),
      );
      // A voter that fails to respond is not a candidate. The next round asks again.
      return (await Promise.all(answers).catch(() => [false])).every(Boolean);
    });
    for (const [index, { id }] of candidates.entries()) if (await probes[index]) return id;
    return null;
  }
}
