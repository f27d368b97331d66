import type { NodeId } from "@octopii/interfaces";
import type { Method } from "@octopii/rpc";
import type { NodeParts } from "../../context/node-parts.ts";
import { defineNullaryMethod } from "../../protocol/methods.ts";
import type { Feature } from "../../types/feature.ts";
import { Handover, handoverMethod } from "./handover.ts";
import type { ReleaseLeader } from "./release-leader.ts";

/** The event loop's utilization is measured over at least this long. */
const windowMs = 2_000;
/** A leader is busy above this utilization, not counting the work that follows the leadership. */
const minBusyUtilization = 0.5;
/** A voter is idle below this utilization. */
const maxIdleUtilization = 0.25;
/** A busy leader delays calls only if its turns take this long. A write needs about seven turns. */
const slowTurnMs = 100;
/** The least time between two handovers in the cluster. */
const minIntervalMs = 30_000;

/** Returns whether the receiver's event loop is idle. */
export const idleMethod: Method<void, boolean> = defineNullaryMethod("octopii.idle");

/** Running totals, in milliseconds. */
interface Sample {
  readonly at: number;
  readonly activeMs: number;
  readonly leaderWorkMs: number;
}

/**
 * Moves the leadership from a node that is busy with other work to an idle voter.
 *
 * The leader shares its event loop with the application, so a busy application delays every write
 * in the cluster. A handover helps only if the load stays behind. Work that any leader would have
 * to do (`measureLeaderWork`) therefore does not count. Other load may follow the leader too, and
 * would move the leadership in circles, so the members report their handovers to each other and
 * keep `minIntervalMs` between them.
 */
export class BusyLeaderTransfer implements Feature {
  readonly #node: NodeParts;
  readonly #releaseLeader: ReleaseLeader | undefined;
  /** One sample for each round since the start of the window. */
  readonly #samples: Sample[] = [];
  #isRunning = false;
  #handedOverAt = -Infinity;
  #settlesAt = -Infinity;

  constructor(node: NodeParts, releaseLeader: ReleaseLeader | undefined) {
    this.#releaseLeader = releaseLeader;
    this.#node = node;
    node.rpc.router.handle(idleMethod, () => {
      const utilization = this.#measureUtilization(this.#takeSample());
      return utilization !== null && utilization.total < maxIdleUtilization;
    });
  }

  /** For how much longer this node's last handover forbids another. */
  get settleMs(): number {
    return Math.max(0, this.#handedOverAt + minIntervalMs - this.#node.clock.now());
  }

  /** Forbids a handover for the given time, such as another member's {@link settleMs}. */
  postpone(settleMs: number): void {
    if (settleMs > 0)
      this.#settlesAt = Math.max(this.#settlesAt, this.#node.clock.now() + settleMs);
  }

  runRound(): void {
    const sample = this.#takeSample();
    this.#samples.push(sample);
    const { other = 0 } = this.#measureUtilization(sample) ?? {};
    const isLeader = this.#node.group.raft.leaderId === this.#node.config.id;
    if (this.#isRunning || !isLeader || other < minBusyUtilization) return;
    this.#isRunning = true;
    void this.#transferIfStillBusy().then(() => {
      this.#isRunning = false;
    });
  }

  #takeSample(): Sample {
    const { clock, measureLeaderWork } = this.#node.dependencies;
    const at = clock.now();
    const { stateMachine, executor } = this.#node.group;
    // A large snapshot or a migration takes seconds, but the next leader would run it too.
    const snapshotMs = executor?.hooks.snapshotMs ?? 0;
    const migrationMs = this.#releaseLeader?.trial.totalMs ?? 0;
    const leaderWorkMs = measureLeaderWork() + stateMachine.executionMs + snapshotMs + migrationMs;
    return { at, activeMs: at - (clock.idleTime?.() ?? 0), leaderWorkMs };
  }

  /**
   * Returns the active share of the window that ends at `last`: in total, and for other work than
   * the leader's. Returns null until the samples cover a window.
   */
  #measureUtilization(last: Sample): { total: number; other: number } | null {
    const isOld = ({ at }: Sample) => last.at - at >= windowMs;
    const first = this.#samples.findLast(isOld);
    if (first === undefined) return null;
    this.#samples.splice(0, this.#samples.indexOf(first));
    const getShare = (key: keyof Sample) => (last[key] - first[key]) / (last.at - first.at);
    return { total: getShare("activeMs"), other: getShare("activeMs") - getShare("leaderWorkMs") };
  }

  async #transferIfStillBusy(): Promise<void> {
    const { clock, logger } = this.#node;
    const handover = new Handover(this.#node, {
      isEligible: (voter) => this.#isIdleSuccessor(voter),
      onTransfer: (target) => {
        this.#handedOverAt = clock.now();
        this.postpone(minIntervalMs);
        logger.warn(
          { target },
          'Event loop is busy; handing the leadership to an idle voter. See "Run the node on a worker thread" (docs/build/recipes.md)',
        );
      },
      // Every step is slow in a busy process. The probes and the transfer have their own timeouts.
      timeoutMs: Infinity,
    });
    // Probe the voters during the measurement, because each message also takes a slow turn.
    void handover.prepare();
    // One long pause also raises the utilization, but needs no handover. The turns after it are
    // short, so continue only if the next turn is slow too.
    if ((await this.#measureTurn()) < slowTurnMs) return;
    // A load that appears soon after a handover has followed the leader, and would follow it again.
    if (clock.now() < this.#settlesAt) this.postpone(minIntervalMs);
    else await handover.run();
  }

  /** Skips the rest of the current turn, and returns the milliseconds that the next one takes. */
  async #measureTurn(): Promise<number> {
    const { clock, scheduler } = this.#node;
    const endTurn = () => new Promise<void>((resolve) => scheduler.nextTurn(resolve));
    await endTurn();
    const startedAt = clock.now();
    await endTurn();
    return clock.now() - startedAt;
  }

  /** Probes the voter instead of using its report, because all nodes may have just become busy. */
  async #isIdleSuccessor(voter: NodeId): Promise<boolean> {
    const { config } = this.#node;
    if (this.#releaseLeader?.isRunBy(voter) === false) return false;
    // The responses wait for this node's slow turns.
    const options = { timeoutMs: config.electionTimeoutMs + windowMs };
    // `handoverMethod` transfers nothing. It returns whether the voter is able and willing to lead.
    const answers = [idleMethod, handoverMethod].map(async (method) =>
      this.#node.memberCalls.callNow(voter, method, undefined, options),
    );
    return (await Promise.all(answers)).every(Boolean);
  }
}
