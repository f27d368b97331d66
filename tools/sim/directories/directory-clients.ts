import { isCoreError } from "../../../packages/core/src/index.ts";
import { isDefiniteFailure } from "../../../packages/testkit/simulator/src/cluster/calls.ts";
import {
  checkEvents,
  createHistoryRecorder,
  type HistoryRecorder,
  type StoreInput,
  type StoreOutput,
  storeModel,
} from "../../../packages/testkit/simulator/src/linearizability/index.ts";
import { OracleViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import { isKept } from "../../../packages/testkit/simulator/src/plan/plan.ts";
import type { Workload } from "../../../packages/testkit/simulator/src/service/service.ts";
import type { DirectoryCluster } from "./directory-cluster.ts";
import type { SimulatedDirectory } from "./simulated-directory.ts";

const intervalMs = 70;
/** Check-quorum takes up to two election timeouts, on a clock that may be slow. */
const maxTimeoutsWithoutQuorum = 4;

/** Calls every process that takes itself for the leader, and reads from the others too. */
export class DirectoryClients {
  readonly recorder: HistoryRecorder<StoreInput, StoreOutput>;
  rounds = 0;
  started = 0;
  acknowledged = 0;
  readonly #cluster: DirectoryCluster;
  readonly #workload: Workload<StoreInput, StoreOutput>;
  readonly #electionTimeoutMs: number;

  constructor(cluster: DirectoryCluster, workload: Workload<StoreInput, StoreOutput>) {
    const { world, plan } = cluster;
    this.#cluster = cluster;
    this.#workload = workload;
    this.#electionTimeoutMs = (plan.tuning.tickMs ?? 0) * (plan.tuning.electionTicks ?? 0);
    this.recorder = createHistoryRecorder({ clock: world.clock() });
  }

  /** Starts a round of calls at each interval, until the plan has no operations left. */
  start(): void {
    const { world, plan } = this.#cluster;
    if (this.rounds >= plan.operations) return;
    this.rounds++;
    if (isKept(plan.keep.operations, this.rounds)) this.#startRound();
    world.scheduler().setTimer(intervalMs, () => this.start());
  }

  /** Requires a write, and then a read of every key, to succeed. */
  async requireService(): Promise<void> {
    const cluster = this.#cluster;
    const write = { kind: "delete", key: "last" } as const;
    for (const input of [write, ...(this.#workload.finalReads?.() ?? [])]) {
      let state: "idle" | "pending" | "done" = "idle";
      await cluster.require(`a final ${input.kind}`, () => {
        const { leader } = cluster;
        if (state !== "idle" || leader === undefined) return state === "done";
        state = "pending";
        void this.#call(leader, input, "linearizable").then((isOk) => {
          state = isOk ? "done" : "idle";
        });
        return false;
      });
    }
  }

  checkHistory(): void {
    const result = checkEvents(storeModel(), this.recorder.events);
    if (result.verdict === "violation")
      throw new OracleViolation("linearizability", result.explanation);
    if (result.verdict === "unknown")
      throw new OracleViolation("undecided", "the linearizability check exceeded its step limit");
  }

  #startRound(): void {
    const { world, plan, running, oracle } = this.#cluster;
    const random = world.random.fork(`round ${this.rounds}`);
    for (const directory of running) {
      this.#cluster.check(() => oracle.checkStatus(directory));
      const isLeader = directory.node?.isLeader === true;
      if (!isLeader && !random.chance(1, 6)) continue;
      const windowMs = maxTimeoutsWithoutQuorum * this.#electionTimeoutMs;
      this.#cluster.check(oracle.expectQuorum(directory, "check-quorum", windowMs));
      const key = `key ${random.below(plan.keys)}`;
      const isWrite = isLeader && random.chance(2, 5);
      const input: StoreInput = isWrite
        ? { kind: "put", key, value: `v${this.started}` }
        : { kind: "get", key };
      const isLease = !isWrite && plan.tuning.leaseReads === true && random.chance(2, 3);
      void this.#call(directory, input, isLease ? "lease" : "linearizable");
    }
  }

  /** Resolves to whether the call succeeded. Never settles if the process dies first. */
  async #call(
    directory: SimulatedDirectory,
    input: StoreInput,
    consistency: "lease" | "linearizable",
  ): Promise<boolean> {
    const cluster = this.#cluster;
    const { node, host } = directory;
    if (node === null) return false;
    const { committedIndex } = cluster.oracle;
    // A lease is shorter than an election timeout. Any other call needs new responses.
    const windowMs = consistency === "lease" ? this.#electionTimeoutMs : 0;
    const checkQuorum = cluster.oracle.expectQuorum(directory, `${consistency} quorum`, windowMs);
    const process = this.recorder.newProcess();
    this.started++;
    this.recorder.invoke(process, input);
    try {
      this.recorder.ok(process, await this.#workload.call(node, input, consistency));
    } catch (error) {
      if (!isCoreError(error)) throw error;
      if (isDefiniteFailure(error)) this.recorder.fail(process, String(error));
      else this.recorder.info(process, String(error));
      return false;
    }
    this.acknowledged++;
    if (consistency === "lease") cluster.sometimes("lease read checked");
    cluster.check(() => {
      checkQuorum();
      if (node.status().appliedIndex < committedIndex)
        throw new OracleViolation(
          "freshness",
          `${host} responded without entry ${committedIndex}, which was committed before the call`,
        );
    });
    return true;
  }
}
