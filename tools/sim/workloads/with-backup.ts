import { MemoryDestination, sendThrough } from "@octopii/test-helpers/memory-destination";
import {
  createClient,
  createNode,
  isCoreError,
  type Node,
  restoreBackup,
  type StateMachine,
} from "../../../packages/core/src/index.ts";
import type { EmbeddedStateMachine } from "../../../packages/core/src/types/state-machine.ts";
import { listBackups, replayBackup } from "../../../packages/extensions/backup/src/index.ts";
import { connectAdmin, createStoreMachine } from "../../../packages/extensions/store/src/admin.ts";
import { isStoreError, memoryEngine } from "../../../packages/extensions/store/src/index.ts";
import { noopLogger, sleep } from "../../../packages/internal/common/src/index.ts";
import type { RunContext } from "../../../packages/testkit/simulator/src/cluster/fleet.ts";
import type { MemberSetup } from "../../../packages/testkit/simulator/src/cluster/simulated-member.ts";
import { describeDifference } from "../../../packages/testkit/simulator/src/oracles/describe-difference.ts";
import { getStack } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import type {
  SideTask,
  SimulatedService,
} from "../../../packages/testkit/simulator/src/service/service.ts";
import { StoreReplica } from "../../../packages/testkit/simulator/src/store/store-replica.ts";
import type {
  SeededRandom,
  SimulatedProcess,
} from "../../../packages/testkit/testing/src/index.ts";

const meanStepMs = 700;
const pollMs = 200;
const week = 7 * 24 * 3_600_000;

const dropSystemRows = (digest: string): string =>
  digest
    .split("\n")
    .filter((line) => !line.startsWith("$"))
    .join("\n");

export interface Service<Input = unknown, Output = unknown>
  extends SimulatedService<Input, Output> {
  /**
   * Checks a new cluster of one node, which `start` creates from the restored backup.
   * @param index - The last entry that the restore has applied.
   */
  checkRestored?(start: (machine: StateMachine) => Promise<Node>, index: number): Promise<void>;
}

/**
 * Adds a continuous backup to a faulty destination, purges and the expiry of the log to a service.
 * Checks that a restore to a random revision gives the state that the cluster had then.
 * @param purgesHistory - Whether a purge also drops the change history of the store.
 */
export function withBackup(
  service: Service,
  random: SeededRandom,
  purgesHistory: boolean,
): Service {
  const task = new BackupTask(service, random, purgesHistory);
  return {
    ...service,
    sideTasks: [...(service.sideTasks ?? []), task],
    checkState: (machine, context) => {
      service.checkState?.(machine, context);
      task.record(machine, context.index);
    },
  };
}

class BackupTask implements SideTask {
  readonly #service: Service;
  readonly #random: SeededRandom;
  readonly #purgesHistory: boolean;
  readonly #stored = new MemoryDestination();
  /** The state after each command, in the order of the log. */
  readonly #states: { index: number; revision: number; digest: string }[] = [];
  #run!: RunContext;
  #operator!: SimulatedProcess;
  #isFaultPhase = true;
  #restores = 0;
  #steps: Promise<void> | undefined;

  constructor(service: Service, random: SeededRandom, purgesHistory: boolean) {
    this.#service = service;
    this.#random = random;
    this.#purgesHistory = purgesHistory;
  }

  record(machine: EmbeddedStateMachine, index: number): void {
    if (index <= (this.#states.at(-1)?.index ?? 0)) return;
    const revision = machine.revisions?.getCurrent() ?? index;
    this.#states.push({ index, revision, digest: this.#service.digest?.(machine) ?? "" });
  }

  getOptions(process: SimulatedProcess): Pick<MemberSetup, "backup" | "tuning"> {
    // Every node draws the same values.
    const random = this.#random.fork("options");
    const destination = sendThrough(this.#stored, (request) => this.#send(process, request));
    return {
      backup: { destination, maxLagMs: 200, retentionMs: random.pick([1_000, 3_000, week]) },
      tuning: { logRetentionMs: random.pick([1_000, 3_000, week]) },
    };
  }

  start(run: RunContext): void {
    this.#run = run;
    const identity = { name: "admin", cluster: "simulated", nodeId: null, role: "admin" } as const;
    this.#operator = run.world.process("admin", { identity });
    this.#steps = this.#runSteps().catch((error) => run.violate("backup", getStack(error)));
  }

  stop(): void {
    this.#isFaultPhase = false;
  }

  async finish(): Promise<void> {
    await this.#steps;
    const { committedIndex } = this.#run.oracle;
    const isComplete = async (): Promise<boolean> =>
      (await listBackups({ destination: this.#stored }, this.#operator)).some(
        ({ ranges }) => (ranges.at(-1)?.to.index ?? 0) >= committedIndex,
      );
    while (!(await isComplete())) await sleep(this.#operator.scheduler, pollMs);
    for (const _ of [1, 2]) await this.#restore();
  }

  /** A request takes effect even if its process has died or timed out meanwhile. */
  async #send<Result>(process: SimulatedProcess, operation: () => Promise<Result>) {
    const { world, plan, mark } = this.#run;
    const { random } = process;
    const hasFault = this.#isFaultPhase && plan.faults.length > 0 && random.chance(1, 8);
    const fault = hasFault ? random.pick(["slow", "failed", "lost response"] as const) : null;
    if (fault !== null) mark(`backup request: ${fault}`);
    await sleep(world.scheduler(), random.exponential(fault === "slow" ? 800 : 3));
    const result = fault === "failed" ? undefined : await operation();
    await sleep(process.scheduler, 1);
    if (fault === "failed" || fault === "lost response") throw new Error("503 Slow Down");
    return result as Result;
  }

  async #runSteps(): Promise<void> {
    for (;;) {
      await sleep(this.#operator.scheduler, this.#random.between(1, 2 * meanStepMs));
      if (!this.#isFaultPhase) return;
      await (this.#random.chance(1, 3) ? this.#restore() : this.#purge());
    }
  }

  /** Does what `octopii data purge` does, for one member. */
  async #purge(): Promise<void> {
    const { fleet, mark } = this.#run;
    const host = this.#operator;
    const { clock, scheduler, random } = host;
    const addresses = fleet.members.map(({ address }) => address);
    const options = { addresses, requestTimeoutMs: 1_500, connectTimeoutMs: 500 };
    const transport = host.createTransport();
    const dependencies = { clock, scheduler, random, transport, logger: noopLogger };
    const isHistoryDue = this.#purgesHistory && this.#random.chance(1, 2);
    const client = (isHistoryDue ? connectAdmin : createClient)(options, dependencies);
    try {
      if ("purgeHistory" in client) await client.purgeHistory();
      else await client.purgeLogAt(this.#random.pick(addresses));
      mark(isHistoryDue ? "history purged" : "log purged");
    } catch (error) {
      if (!isCoreError(error) && !isStoreError(error)) throw error;
    } finally {
      await client.close();
      await transport.close();
    }
  }

  /** Reads a copy of the destination, which may be in the middle of an upload or a pruning. */
  async #restore(): Promise<void> {
    const { mark, violate } = this.#run;
    const host = this.#operator;
    const destination = new MemoryDestination();
    for (const [name, bytes] of this.#stored.objects) destination.objects.set(name, bytes);
    const clusterId = this.#run.fleet.leader()?.member.node?.clusterId;
    const histories = await listBackups({ destination }, host);
    const { history, ranges = [] } = histories.find((one) => one.clusterId === clusterId) ?? {};
    if (ranges.length > 1) mark("backup has a gap");
    // For a store, the revision of `to` is only an upper bound.
    const covered = this.#states.filter(({ index, revision }) =>
      ranges.some(({ from, to }) => from.revision <= revision && index <= to.index),
    );
    if (covered.length === 0) return;
    const chosen = this.#random.pick(covered);
    const { revision } = chosen;
    let getDigest = (): string => "";
    const createStateMachine = (name: string | null): StateMachine => {
      const { source, digest } = this.#service;
      if (typeof source === "function") {
        const machine = source(host.scheduler, 0);
        getDigest = () => digest?.(machine) ?? "";
        return machine;
      }
      const engine = memoryEngine();
      getDigest = () => new StoreReplica(engine).digest();
      return createStoreMachine(`${name}`.slice("store/".length), engine, host);
    };
    const options = { createStateMachine, revision, history };
    const { problems, index } = await replayBackup({ destination }, "/restored", options, host);
    // A restore prefers a confirmed snapshot before a gap, and warns that it needed another.
    if (problems.length > 0 && ranges.length === 1) violate("backup", problems.join(" "));
    const last = this.#states.findLast((one) => one.index <= index);
    // Writes to a store's own rows share a revision, so a restore can end inside a later entry.
    const [expected, actual] =
      last?.revision === revision
        ? [last.digest, getDigest()]
        : [dropSystemRows(chosen.digest), dropSystemRows(getDigest())];
    if (expected !== actual) {
      const difference = describeDifference(expected, actual);
      return violate(
        "backup",
        `a restore to revision ${revision} gives another state${difference}`,
      );
    }
    mark("backup restored");
    let node: Node | undefined;
    await this.#service.checkRestored?.(async (machine) => {
      node = await this.#startRestored(machine);
      return node;
    }, index);
    await node?.close();
  }

  async #startRestored(stateMachine: StateMachine): Promise<Node> {
    this.#restores++;
    const name = `restored${this.#restores}`;
    const identity = { name, cluster: name, nodeId: 1 };
    const process = this.#run.world.process(name, { identity });
    const { clock, scheduler, random, transport } = process;
    const fileSystem = process.mount(this.#operator.disk);
    const members = [{ id: 1, address: `${name}:7000` }];
    const options = { cluster: name, id: 1, members, directory: `/${name}` };
    const dependencies = { clock, scheduler, random, fileSystem, logger: noopLogger };
    await restoreBackup("/restored", options, dependencies);
    const node = createNode(options, {
      ...dependencies,
      transport,
      stateMachine,
      runContained: (run) => run(),
    });
    await node.start();
    return node;
  }
}
