import {
  createCoordinator,
  isCoordinationError,
} from "../../../../packages/extensions/coordination/src/index.ts";
import type { Store } from "../../../../packages/extensions/store/src/index.ts";
import { readSchema } from "../../../../packages/extensions/store/src/schema/stored-schema.ts";
import type { Scheduler } from "../../../../packages/interfaces/src/index.ts";
import { getErrorCode, sleep } from "../../../../packages/internal/common/src/index.ts";
import { Rollout, type Stage } from "../../../../packages/testkit/simulator/src/cluster/rollout.ts";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import { isMembershipChange } from "../../../../packages/testkit/simulator/src/plan/kinds.ts";
import type { ClusterPlan } from "../../../../packages/testkit/simulator/src/plan/plan.ts";
import type {
  GeneratorContext,
  SimulatedService,
} from "../../../../packages/testkit/simulator/src/service/service.ts";
import { findDeployWork } from "../../../../packages/testkit/simulator/src/store/deploy-checks.ts";
import {
  createStoreService,
  type ProcessTime,
} from "../../../../packages/testkit/simulator/src/store/store-service.ts";
import { readRows } from "../../../../packages/testkit/simulator/src/store/stored-rows.ts";
import { createRandom } from "../../../../packages/testkit/testing/src/index.ts";
import { ArchiveChecker, maxEntryBytes } from "./archive.ts";
import { type Code, defineBuild, type Request, type Write } from "./define-build.ts";
import { DeployChecker, findPendingOrder } from "./deploy-checker.ts";
import { generateDeploys } from "./generate-deploys.ts";
import { JobRunner } from "./job-runner.ts";
import { LiveFollower } from "./live-follower.ts";

type Operation =
  | { readonly command: "write"; readonly input: Write }
  | { readonly command: "order"; readonly input: Request }
  | { readonly command: "retry" | "semaphore"; readonly input?: undefined };

const pollMs = 200;

function drawOperation({ random, number }: GeneratorContext): Operation {
  const draw = random.below(20);
  if (draw === 0) return { command: "retry" };
  if (draw <= 2) return { command: "semaphore" };
  if (draw <= 8) {
    const kind = draw <= 6 ? "jobs" : "timers";
    const [delayMs, group] = [random.pick([0, 0, 500, 2_500]), random.pick([undefined, "a", "b"])];
    return { command: "order", input: { number, kind, delayMs, group } };
  }
  const input: Write = {
    number,
    style: random.chance(1, 15)
      ? "delete"
      : random.pick(["spread", "rebuild", "update", "reverse"] as const),
    table: random.chance(1, 4) ? "notes" : "items",
    key: `k${random.below(8)}`,
    fieldChoice: random.below(1_000),
    email: `<e${random.below(40)}>`,
    ttlMs: random.chance(1, 5) ? random.pick([300, 2_000, Infinity]) : undefined,
  };
  return { command: "write", input };
}

/** Holds a permit for a moment. The other holders may run code with another number of permits. */
async function usePermit(store: Store, time: ProcessTime, permits: number): Promise<void> {
  try {
    const semaphore = createCoordinator(store as never, time).semaphore("exports", permits);
    const permit = await semaphore.acquire({ ttlMs: 1_000, timeoutMs: 500 });
    await sleep(time.scheduler, 400);
    await permit.release();
  } catch (error) {
    if (String(getErrorCode(error)).endsWith("LOCK_MISMATCH"))
      throw new OracleViolation("setting", `a semaphore of ${permits} permits failed: ${error}`);
    if (!isCoordinationError(error)) throw error;
  }
}

/** Runs jobs in a client's process, which is deployed after all nodes as the guide says. */
function startClientWorker(
  store: Store,
  scheduler: Scheduler,
  rollout: Rollout<Code>,
  runner: JobRunner,
): void {
  const code = rollout.completed;
  const definition = defineBuild(code.build, runner.createHandler(scheduler, "client"));
  const worker = store.jobs.startWorker(definition, { closeTimeoutMs: 2_000 });
  const poll = (): void => {
    if (rollout.completed === code)
      return void (rollout.isDone || scheduler.setTimer(pollMs, poll));
    void worker.close();
    try {
      startClientWorker(store, scheduler, rollout, runner);
    } catch (error) {
      // A process that was paused during the last deploy may resume only when the run closes its
      // client. This timer is then overdue, and fires after the close.
      if (!rollout.isDone || getErrorCode(error) !== "OCTOPII_CLOSED") throw error;
    }
  };
  poll();
}

/**
 * Creates the service of the profile `deploys`. The seed generates a store and a series of edits,
 * which are rolled out under load. {@link DeployChecker} checks each entry against a model.
 */
export function deployService(plan: ClusterPlan, seed: number): SimulatedService<Operation, null> {
  const fixedVoters = plan.changes.some(isMembershipChange) ? 0 : plan.nodes;
  const deploys = generateDeploys(createRandom(`${seed}/deploys`), fixedVoters);
  const { workerId } = deploys;
  const codes = deploys.builds.map((build) => defineBuild(build, async () => undefined));
  const stages = deploys.stages.map((one) => ({ ...one, code: codes[one.code.number] as Code }));
  const rollout = new Rollout(codes[0] as Code, stages);
  const runner = new JobRunner(plan.faults.length === 0 && plan.lossPerMillion === 0);
  const [checker, live] = [new DeployChecker(codes), new LiveFollower()];
  const archive = new ArchiveChecker(createRandom(`${seed}/crashes`), plan.faults.length > 0);
  let startedOperations = 0;
  let storedVersion = 0;
  /** The nodes that last started with a faulty migration as the next one to run. */
  const faultyNodes = new Set<number>();
  rollout.findReadinessError = (id) => (faultyNodes.has(id) ? "its migration is faulty" : null);
  return createStoreService<Code, Operation, null>({
    definition: rollout.completed,
    rollout,
    maxEntryBytes,
    workerProcesses: workerId === null ? 1 : 0,
    createNodeParts: (_, { scheduler }, id) => {
      const { isFaulty, version } = rollout.getCode(id).build;
      if (isFaulty && storedVersion === version - 1) faultyNodes.add(id);
      else faultyNodes.delete(id);
      const handler = runner.createHandler(scheduler, "node");
      return {
        definition: defineBuild(rollout.getCode(id).build, handler),
        timers: { maxAttempts: 1_000, retryDelayMs: 10 },
        worker: workerId === null || id === workerId ? { closeTimeoutMs: 1_000 } : false,
      };
    },
    onOpen: (store, { scheduler }) => {
      if ("cluster" in store) live.follow(store, scheduler);
      else if (workerId === null) startClientWorker(store, scheduler, rollout, runner);
    },
    workload: {
      next: (context) => {
        startedOperations = context.number;
        return drawOperation(context);
      },
    },
    call: async (store, { command, input }) => {
      const { permits } = (store.definition ?? rollout.completed).build;
      if (command === "semaphore") await usePermit(store, store.time, permits);
      else if (command === "write")
        await Reflect.get(
          store.commands,
          command,
        )({ ...input, callerVersion: store.definition?.version });
      else await Reflect.get(store.commands, command)(input);
      return null;
    },
    checkState: (_db, rows, crash) => archive.maybeCrash(rows, crash),
    checkEntry: (rows, writer, term) => {
      runner.check();
      storedVersion = readSchema(rows)?.version ?? 0;
      archive.check(rows, writer.build, term);
      checker.check(rows, startedOperations);
    },
    findUnfinished: (_db, node, rows) =>
      findDeployWork(rows, (stages.at(-1) as Stage<Code>).code) ??
      findPendingOrder(rows, runner.returned) ??
      live.findLag(node, readRows<number>(rows, "counters").get("writes") ?? 0),
    checkFinalState: () => {
      runner.check();
      for (const { strategy, edits } of deploys.steps)
        for (const name of [strategy, ...edits]) sometimes(`deploy: ${name}`);
      if (workerId !== null) sometimes("deploy: one worker");
    },
  });
}
