import { isCoreError, type Node, type Replicated } from "../../../../packages/core/src/index.ts";
import { sleep } from "../../../../packages/internal/common/src/index.ts";
import type { SimulatedMember } from "../../../../packages/testkit/simulator/src/cluster/simulated-member.ts";
import type {
  SideTask,
  SideTaskContext,
} from "../../../../packages/testkit/simulator/src/service/service.ts";
import type { SimulatedProcess } from "../../../../packages/testkit/testing/src/index.ts";

const pollMs = 100;
/** How long a run may ignore its signal. Its node can win another election in that time. */
const maxLingerMs = 1_500;

/** Sends a command with the code of node `id`. */
type Write = (cluster: Replicated, id: number) => Promise<unknown>;

/**
 * Gives each node a task that writes, and sometimes throws or ignores its signal. A run must start
 * on a leader that has applied the earlier terms, overlap with no other run on its node, and be
 * aborted when its leadership ends. The leader of the healed cluster must have the only run.
 */
export class LeaderTaskChecker implements SideTask {
  readonly #write: Write;
  /** The processes in which a run is in progress, or was when they died. */
  readonly #running = new Set<SimulatedProcess>();
  #run!: SideTaskContext;
  #isFaultPhase = true;

  constructor(write: Write) {
    this.#write = write;
  }

  start(run: SideTaskContext): void {
    this.#run = run;
  }

  onStarted({ service, process }: SimulatedMember): void {
    try {
      if (service !== null) this.#addTask(service as Node, process);
    } catch (error) {
      // A rollout or a fault may close a node while it starts.
      if (!isCoreError(error, "OCTOPII_CLOSED")) throw error;
    }
  }

  #addTask(node: Node, process: SimulatedProcess): void {
    const { oracle, mark } = this.#run;
    /** The entries up to here were committed before this node's latest campaign. */
    let earlierIndex = oracle.committedIndex;
    node.events.on("role:changed", () => {
      if (!node.isLeader) earlierIndex = oracle.committedIndex;
      else if (this.#running.has(process)) mark("leader task: waited for an earlier run");
    });
    node.whileLeader(async (signal) => {
      const { appliedIndex } = node.status();
      if (this.#running.has(process)) this.#fail(node, "overlaps with the one before it");
      if (!node.isLeader) this.#fail(node, "started although the node does not lead");
      if (appliedIndex < earlierIndex)
        this.#fail(node, `started at entry ${appliedIndex}, but ${earlierIndex} was committed`);
      this.#running.add(process);
      try {
        await this.#lead(node, process, signal);
      } finally {
        this.#running.delete(process);
      }
    });
  }

  stop(): void {
    this.#isFaultPhase = false;
  }

  async finish(): Promise<void> {
    const { fleet, world } = this.#run;
    const isOnlyOnLeader = (): boolean => {
      const alive = [...this.#running].filter(({ state }) => state === "running");
      return alive.length === 1 && alive[0] === fleet.leader()?.member.process;
    };
    while (!isOnlyOnLeader()) await sleep(world.scheduler(), pollMs);
  }

  async #lead(node: Node, process: SimulatedProcess, signal: AbortSignal): Promise<void> {
    const { scheduler, random } = process;
    const { guard, mark } = this.#run;
    const { term } = node.status();
    if (this.#isFaultPhase) {
      // A write that fails or is rejected ends the run, which the node then retries.
      await this.#write(guard?.cluster(node) ?? node, node.id);
      mark("leader task: wrote");
    }
    // The signal aborts a turn after the role has changed, so it has until the next poll.
    for (let hasEnded = false; !signal.aborted;) {
      if (hasEnded) return this.#fail(node, `was not aborted after the leadership of term ${term}`);
      hasEnded = !node.isLeader || node.status().term !== term;
      await sleep(scheduler, pollMs, signal);
    }
    mark("leader task: aborted");
    if (this.#isFaultPhase && random.chance(1, 3))
      await sleep(scheduler, random.between(1, maxLingerMs));
  }

  #fail({ id }: Node, problem: string): void {
    this.#run.violate("leader task", `a run on node ${id} ${problem}`);
  }
}
