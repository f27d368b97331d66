import { setTimeout as sleep } from "node:timers/promises";
import type { SeededRandom } from "../../packages/testkit/testing/src/random/seeded-random.ts";
import { type ChaosCluster, type ChaosNode, findHealthyLeader } from "./cluster.ts";
import type { Fault } from "./faults.ts";
import type { History } from "./history.ts";
import type { Workload } from "./workload.ts";

/** Recovery takes seconds. The limit allows for an overloaded machine. */
const maxRecoveryMs = 300_000;

/** Injects faults in rounds, and requires a full recovery after each round. */
export class Nemesis {
  readonly counts = new Map<string, number>();
  slowestRecoveryMs = 0;
  readonly #cluster: ChaosCluster;
  readonly #workload: Workload;
  readonly #history: History;

  constructor(cluster: ChaosCluster, workload: Workload, history: History) {
    this.#cluster = cluster;
    this.#workload = workload;
    this.#history = history;
  }

  /** Runs until the first violation, or until the time is up and each fault has occurred. */
  async run(faults: readonly Fault[], minutes: number, root: SeededRandom): Promise<void> {
    const { nodes, admin } = this.#cluster;
    const networkFaults = faults.filter(({ changes }) => changes === "network");
    let leader = await this.#recover();
    const endMs = this.#history.elapsedMs + minutes * 60_000;
    const isDone = () => this.#history.elapsedMs >= endMs && this.counts.size === faults.length;
    let deck: Fault[] = [];
    for (let round = 0; !isDone(); round++) {
      const random = root.fork(`round ${round}`);
      if (deck.length === 0) deck = random.shuffle([...faults]);
      const chosen = deck.splice(0, 1);
      const overlapping = networkFaults.filter((fault) => !chosen.includes(fault));
      if (overlapping.length > 0 && random.chance(1, 3)) chosen.push(random.pick(overlapping));
      // The first round of each fault is short, so that a short run includes all of them.
      const durationMs = round < faults.length ? 2_000 : random.between(500, 8_000);
      // Compaction makes lagging nodes need a snapshot.
      await Promise.allSettled([admin.snapshotAt(random.pick(nodes).address)]);
      await Promise.all(
        chosen.map((fault) => this.#inject(fault, leader, durationMs, random.fork(fault.name))),
      );
      const healedAt = this.#history.elapsedMs;
      this.#history.record({ kind: "healed" });
      leader = await this.#recover();
      this.slowestRecoveryMs = Math.max(this.slowestRecoveryMs, this.#history.elapsedMs - healedAt);
    }
  }

  #inject(fault: Fault, leader: ChaosNode, durationMs: number, random: SeededRandom) {
    const shuffled = random.shuffle([...this.#cluster.nodes]);
    const first = random.pick([leader, shuffled[0] ?? leader]);
    this.counts.set(fault.name, (this.counts.get(fault.name) ?? 0) + 1);
    return fault.run({
      cluster: this.#cluster,
      random,
      targets: [first, ...shuffled.filter((node) => node !== first)],
      durationMs,
      waitForProgress: () => {
        const findStall = this.#workload.trackProgress();
        return waitFor(this.#history, async () => findStall());
      },
      report: (what, victims) => {
        const nodes = victims.map(({ id }) => id);
        const seconds = (this.#history.elapsedMs / 1_000).toFixed(1).padStart(7);
        this.#history.record({ kind: "fault", fault: fault.name, what, nodes, leader: leader.id });
        console.error(`${seconds} s  ${what}: node ${nodes.join(", ")} (leader: ${leader.id})`);
      },
    });
  }

  /** Waits until every node works and every kind of client has made progress. */
  async #recover(): Promise<ChaosNode> {
    const findStall = this.#workload.trackProgress();
    const leader = await waitFor(this.#history, async () => {
      for (const node of this.#cluster.nodes) {
        if (node.isRunning) continue;
        if (!node.isDamaged)
          throw new Error(
            `crash: node ${node.id} exited with ${node.exitStatus}\n${node.readLog()}`,
          );
        // A supervisor would restart a node that has stopped after a disk error.
        this.#history.record({ kind: "restart", node: node.id });
        node.start();
      }
      return findStall() ?? (await findHealthyLeader(this.#cluster));
    });
    for (const node of this.#cluster.nodes) node.isDamaged = false;
    return leader;
  }
}

/**
 * Polls until `attempt` returns something other than a string, which names an obstacle.
 * @throws if the obstacle persists, or if the history has a violation.
 */
export async function waitFor<T>(
  history: Pick<History, "violation" | "elapsedMs">,
  attempt: () => Promise<T | string>,
): Promise<T> {
  for (const end = history.elapsedMs + maxRecoveryMs; ; await sleep(200)) {
    const result = await attempt();
    if (history.violation !== null) throw new Error(history.violation);
    if (typeof result !== "string") return result;
    if (history.elapsedMs > end)
      throw new Error(`progress: ${result}, after waiting ${maxRecoveryMs / 1_000} s`);
  }
}
