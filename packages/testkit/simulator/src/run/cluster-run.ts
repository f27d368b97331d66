import { isCoreError } from "@octopii/core";
import type { Configuration } from "@octopii/raft";
import { createSimulation, isTestingError, type World } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { Clients } from "../cluster/clients.ts";
import { Deployment } from "../cluster/deployment.ts";
import { Fleet } from "../cluster/fleet.ts";
import { Operations } from "../cluster/operations.ts";
import { Operator } from "../cluster/operator.ts";
import { Shipments } from "../cluster/shipments.ts";
import {
  createInitialMembers,
  type GetOptions,
  type SimulatedMember,
} from "../cluster/simulated-member.ts";
import { type RunListener, runWithListener, setCurrentRun } from "../io/current-run.ts";
import { checkEvents } from "../linearizability/index.ts";
import { Nemesis } from "../nemesis/nemesis.ts";
import { show } from "../oracles/configuration-history.ts";
import { RaftOracle } from "../oracles/raft-oracle.ts";
import { getStack, OracleViolation, toViolation } from "../oracles/violation.ts";
import { WriteLedger } from "../oracles/write-ledger.ts";
import { type ClusterPlan, getHealthyDiskConfig } from "../plan/plan.ts";
import { swarmProfile } from "../plan/profile.ts";
import type { SimulatedService } from "../service/service.ts";
import { ServiceGuard } from "../service/service-guard.ts";
import { describeMember } from "./convergence.ts";
import { createMemberObserver } from "./member-observer.ts";
import type { ClusterRunOptions, ClusterRunResult } from "./options.ts";
import { RecoveryPhase } from "./recovery-phase.ts";
import { holdsRecord } from "./stored-logs.ts";
import { Tracer } from "./tracer.ts";

/**
 * The fault phase ends after this much virtual time, even if operations remain. The larger of the
 * fixed and per-operation limits applies.
 */
const faultLimitMs = 10_000;
const faultLimitMsPerOperation = 30;
/** The same limit in events, for a cluster that is busy but makes no progress. */
const faultLimitEvents = 12_000;
const faultLimitEventsPerOperation = 60;
/** Longer than any rollout takes, because each of its steps has a timeout. */
const rolloutLimitMs = 600_000;
/** More events than any run needs. */
const maxEvents = 5_000_000;

/**
 * Runs a cluster of real nodes with `service` on one thread, under the faults and membership
 * changes of `plan`. Then heals the cluster and checks that it converges.
 *
 * A failed check is returned as `failure` in the result, never thrown.
 * @throws {RangeError} if the nodes reject the plan's tuning.
 */
export async function runService(
  options: ClusterRunOptions,
  plan: ClusterPlan,
  service: SimulatedService,
): Promise<ClusterRunResult> {
  await prepareWalrus();
  return new ClusterRun(options, plan, service).run();
}

/** Creates the parts of a run, and serves as the context through which they reach each other. */
class ClusterRun {
  readonly plan: ClusterPlan;
  readonly service: SimulatedService;
  readonly world: World;
  readonly oracle: RaftOracle;
  readonly ledger: WriteLedger;
  readonly guard: ServiceGuard | undefined;
  readonly fleet: Fleet;
  readonly deployment: Deployment = new Deployment(this);
  readonly nemesis: Nemesis;
  readonly operations: Operations;
  readonly clients: Clients;
  readonly shipments: Shipments;
  readonly tracer: Tracer | undefined;
  readonly #options: ClusterRunOptions;
  readonly #operator: Operator;
  readonly #marks: Record<string, number> = {};
  readonly #listener: RunListener = {
    unhandledRejection: (reason) =>
      this.violate("unhandled rejection", `seed ${this.world.seed}: ${getStack(reason)}`),
    sometimes: (name) => this.mark(name),
  };
  #violation: OracleViolation | null = null;
  #hasJumped = false;

  constructor(options: ClusterRunOptions, plan: ClusterPlan, service: SimulatedService) {
    this.#options = options;
    this.plan = plan;
    this.service = service;
    const { workload, source, sideTasks = [] } = service;
    const tracer = options.onTrace && new Tracer(options.onTrace, () => this.world.now(), workload);
    this.tracer = tracer;
    const world = makeWorld(options.seed, plan, tracer, service.usesStreams);
    this.world = world;
    this.oracle = new RaftOracle(createInitialConfiguration(plan.nodes), {
      holds: (id, bytes, index) => this.#isOnDisk(id, bytes, index),
    });
    // Writes without an ID are identified by their log index, which the guard of a user's service
    // matches to client responses.
    const getEntryWriteId = (index: number): string | null =>
      workload.getCommandWriteId === undefined ? `entry ${index}` : null;
    this.ledger = new WriteLedger(
      (command, index) => workload.getCommandWriteId?.(command) ?? getEntryWriteId(index),
    );
    if (service.isGuarded)
      this.guard = new ServiceGuard(
        this.record,
        (index) => this.ledger.acknowledged(getEntryWriteId(index)),
        service.hasPureHandlers,
      );
    const getOptions: GetOptions = (process) =>
      Object.assign({}, ...sideTasks.map((task) => task.getOptions?.(process)));
    const observer = createMemberObserver(this);
    this.fleet = new Fleet({ world, plan, source, getOptions, observer, oracle: this.oracle });
    this.nemesis = new Nemesis(this);
    this.nemesis.onInject = (kind, host, durationMs) =>
      tracer?.emit(host, `inject:${kind}`, durationMs);
    this.#operator = new Operator(this, this.nemesis.atlas, this.deployment);
    const { ledger, guard, violate, record } = this;
    this.operations = new Operations({
      world,
      plan,
      workload,
      ledger,
      guard,
      violate,
      record,
      committedIndex: () => this.oracle.committedIndex,
      onCall: tracer?.call,
    });
    this.clients = new Clients(this);
    this.shipments = new Shipments(this);
  }

  async run(): Promise<ClusterRunResult> {
    const failed = await runWithListener(this.#listener, async () => {
      await this.#runAllPhases();
      // Take the result now: a pending real-time wait could finish later and change the hash.
      return this.#violation === null ? null : this.#result();
    });
    this.#options.onHistory?.(this.operations.recorder.events);
    return failed ?? this.#result();
  }

  async #runAllPhases(): Promise<void> {
    try {
      await this.#runFaultPhase();
      this.tracer?.emit("world", "recovery", "fault phase ended");
      await new RecoveryPhase(this).run();
      setCurrentRun(this.#listener);
      this.#checkHistory();
      this.operations.checkAnySucceeded();
      this.operations.checkRejections();
    } catch (error) {
      // The nodes validate their own options.
      if (isCoreError(error, "OCTOPII_CORE_CONFIGURATION_INVALID"))
        throw new RangeError(`Invalid simulation options: ${error.message}`, { cause: error });
      this.record(toViolation(error));
    }
  }

  async #runFaultPhase(): Promise<void> {
    this.#markPlan();
    for (const task of this.service.sideTasks ?? []) task.start(this);
    for (const member of this.fleet.members) member.start();
    this.nemesis.start();
    this.#operator.start();
    this.clients.start(this.service.rollout?.estimateDurationMs(this.plan.nodes));
    this.shipments.start();
    await this.#runRollout();
    const limitMs = Math.max(faultLimitMs, this.plan.operations * faultLimitMsPerOperation);
    const limitEvents = Math.max(
      faultLimitEvents,
      this.plan.operations * faultLimitEventsPerOperation,
    );
    const isSpent = (): boolean =>
      this.world.now() > limitMs ||
      (this.world.events > limitEvents && this.nemesis.injections > 0);
    await this.until("the workload", () => this.clients.isDone || isSpent(), 2 * limitMs);
    this.clients.stop();
    this.#operator.stop();
    this.shipments.stop();
    for (const task of this.service.sideTasks ?? []) task.stop?.();
    await this.until(
      "the workload",
      () => this.clients.isDone && this.#operator.isDone,
      faultLimitMs,
    );
  }

  /**
   * The first election needs every node, so restarts could delay it until all have the new code.
   * Any deploy would then pass. The rollout therefore waits until the old code has served a call.
   */
  async #runRollout(): Promise<void> {
    const { rollout } = this.service;
    if (rollout === undefined) return;
    const mayStart = (): boolean => this.operations.acknowledged > 0 || this.clients.isDone;
    await this.until("the first operation", mayStart, rolloutLimitMs);
    rollout.start(this);
    await this.until("the rollout", () => rollout.isDone, rolloutLimitMs);
  }

  beforeOperation(number: number): void {
    this.nemesis.beforeOperation(number);
    const { timeJumpMs } = this.service;
    if (timeJumpMs === undefined || this.#hasJumped || 2 * number <= this.plan.operations) return;
    this.#hasJumped = true;
    this.fleet.jumpTime(timeJumpMs);
  }

  #isOnDisk(id: number, bytes: Uint8Array, index?: number): boolean {
    const member = this.fleet.find(id);
    return (
      member === undefined ||
      this.isDiskExempt(member) ||
      holdsRecord(member.process.disk, bytes, index)
    );
  }

  /** Disks that have lost data, or that a fault is using, are exempt from checks. */
  isDiskExempt(member: SimulatedMember): boolean {
    return member.outOfService !== null || member.wasDamaged || this.nemesis.atlas.has(member);
  }

  /** Runs the simulation until `goal` is reached or a violation occurs. */
  readonly until = async (
    what: string | (() => string),
    goal: () => boolean,
    withinMs: number,
  ): Promise<void> => {
    const isOver = (): boolean => {
      setCurrentRun(this.#listener);
      this.guard?.checkIdle();
      return this.#violation !== null || goal();
    };
    try {
      await this.world.runUntil(isOver, { withinMs, maxEvents });
    } catch (error) {
      if (error instanceof OracleViolation) throw error;
      if (isTestingError(error, "OCTOPII_TESTING_EVENT_THREW"))
        throw new OracleViolation("error", `${error.message}\n${getStack(error.cause)}`);
      const members = this.fleet.members.map(describeMember).join("; ");
      const { index, configuration } = this.oracle.configuration;
      const group = `committed ${this.oracle.committedIndex}, ${show(configuration)} since ${index}`;
      const missing = typeof what === "string" ? what : what();
      throw new OracleViolation(
        "liveness",
        `timed out waiting for ${missing}: ${String(error)} (${group}; ${members})`,
      );
    }
    if (this.#violation !== null) throw this.#violation;
  };

  #checkHistory(): void {
    const { model } = this.service.workload;
    if (model === undefined) return;
    const result = checkEvents(model, this.operations.recorder.events);
    if (result.verdict === "violation") {
      this.tracer?.emit("world", "culprit", "first non-linearizable response", {
        index: result.stuckAt.return,
      });
      throw new OracleViolation("linearizability", result.explanation);
    }
    // An undecided history fails the run, because it could hide a violation.
    if (result.verdict !== "unknown") return;
    const advice =
      "use fewer operations, or make the model's simplify() map interchangeable unknown outcomes to one input";
    throw new OracleViolation(
      "undecided",
      `the linearizability check of ${result.unknownPartitions.join(", ") || "the history"} exceeded its step limit; ${advice}`,
    );
  }

  #markPlan(): void {
    const { nodes, remoteClients, mixed } = this.plan;
    if (nodes === 1) this.mark("single node");
    if (nodes === 7) this.mark("seven nodes");
    if (remoteClients > 0) this.mark("remote clients");
    if (mixed) this.mark("mixed options");
  }

  readonly mark = (name: string): void => {
    this.#marks[name] = (this.#marks[name] ?? 0) + 1;
  };

  readonly violate = (oracle: string, message: string): void =>
    this.record(new OracleViolation(oracle, message));

  readonly record = (violation: OracleViolation): void => {
    if (this.#violation !== null) return;
    this.#violation = violation;
    // Hash only the first line. The rest may contain file paths, which differ between machines.
    this.world.note("world", "violation", violation.message.split("\n", 1)[0] ?? "");
  };

  #result(): ClusterRunResult {
    const violation = this.#violation;
    const { seed, profile = swarmProfile.name } = this.#options;
    const machines = {
      machines: this.fleet.members.length,
      configurations: this.oracle.configurationChanges,
    };
    return {
      seed,
      profile,
      plan: this.plan,
      nodes: this.plan.nodes,
      operations: this.clients.started - this.clients.omitted + this.clients.unplanned,
      acknowledged: this.operations.acknowledged,
      faults: this.nemesis.counts,
      armed: this.nemesis.armed,
      changes: this.#operator.counts,
      reached: { ...this.#marks, ...machines },
      last: {
        faults: this.nemesis.injections,
        changes: this.#operator.steps,
        operations: this.clients.started,
      },
      failure: violation === null ? null : { oracle: violation.oracle, message: violation.message },
      events: this.world.events,
      virtualMs: Math.round(this.world.now()),
      hash: this.world.traceHash(),
    };
  }
}

function createInitialConfiguration(nodes: number): Configuration {
  const voters = createInitialMembers(nodes).map(({ id }) => id);
  return { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
}

/** Creates the world of a run, with the network and disks of its plan. */
export function makeWorld(
  seed: number,
  plan: ClusterPlan,
  tracer: Tracer | undefined,
  usesStreams = false,
): World {
  const { lossPerMillion, duplicatePerMillion, meanDelayMs, streamWindowBytes } = plan;
  const hasTcp = plan.faults.includes("blockTcp");
  return createSimulation({
    seed,
    microtasks: usesStreams ? "portable" : "auto",
    network: { lossPerMillion, duplicatePerMillion, meanDelayMs },
    disk: getHealthyDiskConfig(plan),
    transport: { idleTimeoutMs: 1_000, connectTimeoutMs: 400, streamWindowBytes, hasTcp },
    ...(tracer && { traceSink: tracer.forward }),
  });
}
