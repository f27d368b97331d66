import type { Message } from "../../src/index.ts";
import { SimulatedCluster } from "../property/cluster.ts";
import type { StoredSnapshot } from "../property/disk.ts";
import { createSchedule } from "../property/explore.ts";
import type { SimulatedReplica } from "../property/replica.ts";
import { act, baseWeights } from "../property/schedule.ts";
import { SeededRandom } from "../property/seeded-random.ts";
import { Violation } from "../property/violation.ts";
import type { FuzzTarget } from "./plausible-messages.ts";

/** How many real messages are kept for replays. */
const maxRecordedMessages = 400;

/** A working cluster into which a fuzz test injects messages. */
export class FuzzRun {
  readonly cluster: FuzzCluster;
  readonly random: SeededRandom;
  readonly #actions: ReturnType<typeof createSchedule>["actions"];
  #next = 0;
  injected = 0;

  constructor(seed: number, Cluster: typeof FuzzCluster) {
    const profile = { weights: baseWeights, voters: [3, 5], others: 0, actions: 500 };
    const { setup, actions } = createSchedule(seed, profile);
    // A longer election timeout keeps a leader in place most of the time.
    this.cluster = new Cluster({ ...setup, options: { ...setup.options, electionTicks: 6 } });
    this.#actions = actions;
    this.random = new SeededRandom(seed + 1);
    this.cluster.settle(5);
  }

  /** Runs the next `count` actions of the cluster's own schedule. */
  runActions(count: number): void {
    for (let done = 0; done < count; done++) {
      const action = this.#actions[this.#next++ % this.#actions.length];
      if (action !== undefined) act(this.cluster, action);
    }
  }

  target(): { replica: SimulatedReplica; target: FuzzTarget } | null {
    const replica = this.random.pick(this.cluster.replicas);
    if (replica.core === null) return null;
    return {
      replica,
      target: {
        random: this.random,
        status: replica.status,
        members: this.cluster.replicas.length,
        log: replica.disk.view,
      },
    };
  }

  /** Delivers the messages to the replica in one step. */
  inject(replica: SimulatedReplica, messages: readonly Message[]): void {
    for (const message of messages) replica.receive(message);
    this.injected += messages.length;
    replica.step();
  }

  /** Picks a message that a replica sent earlier. */
  replay(): Message | null {
    return this.cluster.recorded.length === 0 ? null : this.random.pick(this.cluster.recorded);
  }
}

/** A cluster that records messages for replay and discards responses to non-members. */
export class FuzzCluster extends SimulatedCluster {
  readonly recorded: Message[] = [];
  /** The number of messages addressed to nodes that do not exist. */
  undeliverable = 0;
  #recordedCount = 0;

  override send(message: Message, data: StoredSnapshot | null): void {
    if (message.to > this.replicas.length) {
      this.undeliverable++;
      return;
    }
    // A ring buffer: new messages overwrite the oldest.
    if (message.type !== "InstallSnapshot")
      this.recorded[this.#recordedCount++ % maxRecordedMessages] = message;
    super.send(message, data);
  }

  drops(): number {
    let sum = 0;
    for (const [what, times] of this.seen) if (what.startsWith("drop ")) sum += times;
    return sum;
  }
}

/**
 * Fuzzes clusters with consecutive seeds until `count` messages are injected. A failure reports its
 * seed.
 * @param end - Called at the end of each run.
 */
export function runFuzzer(
  { count, perRun, Cluster }: { count: number; perRun: number; Cluster: typeof FuzzCluster },
  run: (fuzz: FuzzRun) => void,
  end: (fuzz: FuzzRun) => void,
): Map<string, number> {
  const seen = new Map<string, number>();
  let injected = 0;
  for (let seed = 1; injected < count; seed++) {
    const fuzz = new FuzzRun(seed, Cluster);
    try {
      while (fuzz.injected < Math.min(perRun, count - injected)) run(fuzz);
      end(fuzz);
    } catch (error) {
      if (error instanceof Violation)
        throw new Error(`seed ${seed}, after ${fuzz.injected} messages: ${error.message}`);
      throw error;
    }
    injected += fuzz.injected;
    for (const [what, times] of fuzz.cluster.seen) seen.set(what, (seen.get(what) ?? 0) + times);
  }
  seen.set("injected", injected);
  return seen;
}
