import { isCoreError } from "@octopii/core";
import { createSimulation, isTestingError, type World } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { listening, type RunEars, takeTurn } from "../adapters/current-run.js";
import { Churn } from "../cluster/churn.js";
import { Clients } from "../cluster/clients.js";
import { Fleet } from "../cluster/fleet.js";
import { Operations } from "../cluster/operations.js";
import { ServiceProbe } from "../cluster/service-probe.js";
import { Shipments } from "../cluster/shipments.js";
import { foundingMembers, type SimulatedMember } from "../cluster/simulated-member.js";
import { checkLinearizability } from "../linearizability/index.js";
import { Nemesis } from "../nemesis/nemesis.js";
import { show } from "../oracles/configuration-history.js";
import { RaftOracle } from "../oracles/raft-oracle.js";
import { OracleViolation, stackOf } from "../oracles/violation.js";
import { WriteLedger } from "../oracles/write-ledger.js";
import { drawPlan } from "../plan/draw.js";
import type { ClusterPlan } from "../plan/plan.js";
import { profileOf } from "../plan/profiles.js";
import { restingDisk } from "../plan/resting-disk.js";
import { keyValueService } from "../service/key-value-service.js";
import type { SimulatedService } from "../service/service.js";
import { ServiceGuard } from "../service/service-guard.js";
import { Aftermath } from "./aftermath.js";
import { describeMember } from "./convergence.js";
import { Marks } from "./marks.js";
import { Narrator } from "./narrator.js";
import type { ClusterRunOptions, ClusterRunResult } from "./options.js";
import { holdsRecord } from "./stored-logs.js";
import { watchMembers } from "./watch.js";

/** Virtual time after which the faults end, even if clients have got through less than planned: so much, or so much for each operation. */
const faultLimitMs = 10_000;
const faultLimitMsPerOperation = 30;
/** The same in events, for a cluster that is busy and gets nowhere: other seeds find more in that time. */
const faultLimitEvents = 12_000;
const faultLimitEventsPerOperation = 60;
/** More events than any run needs. */
const maxEvents = 5_000_000;
const defaultProfile = "swarm";

/** All that a seed decides about a run before it begins. @throws {RangeError} for a profile that there is none of, or a plan that makes no sense. */
export function planOf({ seed, profile = defaultProfile, plan }: ClusterRunOptions): ClusterPlan {
  return drawPlan(seed, profileOf(profile), plan);
}

/**
 * Runs whole nodes, the shipped code, in one process and one thread, under the faults and the changes of membership that the seed draws; then
 * heals a core, then everything, and checks that the cluster converges and that every promise was kept. Never throws for what the cluster did:
 * that is in the result. @throws {RangeError} for a profile that there is none of, or a plan that makes no sense.
 */
export async function runCluster(options: ClusterRunOptions): Promise<ClusterRunResult> {
  const plan = planOf(options);
  return runService(options, plan, keyValueService(plan));
}

/** As {@link runCluster}, with any state machine and workload. */
export async function runService<Input, Output>(
  options: ClusterRunOptions,
  plan: ClusterPlan,
  service: SimulatedService<Input, Output>,
): Promise<ClusterRunResult> {
  await prepareWalrus();
  return new ClusterRun(options, plan, service).run();
}

class ClusterRun<Input, Output> {
  readonly #options: ClusterRunOptions;
  readonly #plan: ClusterPlan;
  readonly #service: SimulatedService<Input, Output>;
  readonly #world: World;
  readonly #oracle: RaftOracle;
  readonly #ledger: WriteLedger;
  readonly #guard: ServiceGuard | undefined;
  readonly #marks: Marks = new Marks();
  readonly #fleet: Fleet;
  readonly #nemesis: Nemesis;
  readonly #churn: Churn;
  readonly #operations: Operations<Input, Output>;
  readonly #clients: Clients<Input, Output>;
  readonly #shipments: Shipments;
  readonly #narrator: Narrator<Input, Output> | null;
  readonly #ears: RunEars = {
    stray: (reason) =>
      this.#record(
        new OracleViolation(
          "unhandled rejection",
          `seed ${this.#options.seed}: ${stackOf(reason)}`,
        ),
      ),
    sometimes: (name) => this.#marks.sometimes(name),
  };
  #violation: OracleViolation | null = null;

  constructor(
    options: ClusterRunOptions,
    plan: ClusterPlan,
    service: SimulatedService<Input, Output>,
  ) {
    this.#options = options;
    this.#plan = plan;
    this.#service = service;
    const narrator =
      options.onTrace === undefined
        ? null
        : new Narrator(options.onTrace, () => this.#world.now(), service.workload);
    this.#narrator = narrator;
    const world = makeWorld(
      narrator === null ? options : { ...options, onTrace: narrator.hear },
      plan,
    );
    const { workload } = service;
    const voters = foundingMembers(plan.nodes).map(({ id }) => id);
    const founding = {
      voters,
      votersOutgoing: [],
      learners: [],
      learnersNext: [],
      autoLeave: false,
    };
    const oracle = new RaftOracle(founding, {
      holds: (id, bytes, index) => this.#isOnDisk(id, bytes, index),
    });
    const record = (violation: OracleViolation): void => this.#record(violation);
    const { ledger, guard } = bookkeepers(service, record);
    const violate = (what: string, message: string): void =>
      record(new OracleViolation(what, message));
    const observer = watchMembers({
      world,
      oracle,
      ledger,
      guard,
      marks: this.#marks,
      digest: service.digest ?? null,
      comparesSnapshots: service.comparesSnapshots ?? false,
      record,
      fleet: () => this.#fleet,
      nemesis: () => this.#nemesis,
      clients: () => this.#clients,
      shipments: () => this.#shipments,
      onTrace: options.onTrace ?? null,
    });
    this.#world = world;
    this.#oracle = oracle;
    this.#ledger = ledger;
    this.#guard = guard;
    const tapped = narrator === null ? observer : { ...observer, onMessage: narrator.message };
    this.#fleet = new Fleet({
      world,
      plan,
      stateMachine: () => service.stateMachine(),
      observer: tapped,
    });
    this.#nemesis = new Nemesis(world, this.#fleet, plan, violate, (name) =>
      this.#marks.sometimes(name),
    );
    if (narrator !== null)
      this.#nemesis.onStrike = (kind, host, durationMs) =>
        narrator.tell(host, `strike:${kind}`, durationMs);
    this.#churn = new Churn({
      world,
      fleet: this.#fleet,
      plan,
      oracle,
      atlas: this.#nemesis.atlas,
      onViolation: record,
    });
    const committedIndex = (): number => oracle.committedIndex;
    const onCall = narrator?.call;
    this.#operations = new Operations({
      seed: options.seed,
      world,
      plan,
      workload,
      ledger,
      guard,
      committedIndex,
      violate,
      record,
      onCall,
    });
    const onOperation = (number: number): void => this.#nemesis.keepUpWith(number);
    this.#clients = new Clients({
      world,
      fleet: this.#fleet,
      plan,
      workload,
      operations: this.#operations,
      onOperation,
    });
    const isUntrusted = (member: SimulatedMember): boolean => this.#isNoWitness(member);
    this.#shipments = new Shipments({ world, fleet: this.#fleet, plan, isUntrusted, violate });
  }

  async run(): Promise<ClusterRunResult> {
    const failed = await listening(this.#ears, async () => {
      await this.#judge();
      // At once: what a state machine waits for in real time may come at any moment, and would change the hash.
      return this.#violation === null ? null : this.#result();
    });
    this.#options.onHistory?.(this.#operations.recorder.events);
    return failed ?? this.#result();
  }

  async #judge(): Promise<void> {
    try {
      await this.#underFaults();
      this.#narrator?.tell("world", "aftermath", "the faults end");
      await this.#aftermath().run();
      takeTurn(this.#ears);
      this.#checkHistory();
      this.#operations.checkWorth();
      this.#operations.checkRefusals();
    } catch (error) {
      // The nodes know best what they can be told.
      if (isCoreError(error, "OCTOPII_CORE_CONFIGURATION_INVALID"))
        throw new RangeError(`This cannot be simulated: ${error.message}`, { cause: error });
      this.#record(
        error instanceof OracleViolation ? error : new OracleViolation("error", stackOf(error)),
      );
    }
  }

  async #underFaults(): Promise<void> {
    this.#markPlan();
    for (const member of this.#fleet.members) member.start();
    this.#nemesis.start();
    this.#churn.start();
    this.#clients.start();
    this.#shipments.start();
    const limitMs = Math.max(faultLimitMs, this.#plan.operations * faultLimitMsPerOperation);
    const limitEvents = Math.max(
      faultLimitEvents,
      this.#plan.operations * faultLimitEventsPerOperation,
    );
    const isSpent = (): boolean =>
      this.#world.now() > limitMs || (this.#world.events > limitEvents && this.#nemesis.struck > 0);
    await this.#until("workload", () => this.#clients.isDone || isSpent(), 2 * limitMs);
    this.#clients.stop();
    this.#churn.stop();
    this.#shipments.stop();
    await this.#until("workload", () => this.#clients.isDone && this.#churn.isDone, faultLimitMs);
  }

  #isOnDisk(id: number, bytes: Uint8Array, index?: number): boolean {
    const member = this.#fleet.find(id);
    return (
      member === undefined ||
      this.#isNoWitness(member) ||
      holdsRecord(member.process.disk, bytes, index)
    );
  }

  /** A disk that somebody is busy with, or that has lost its log for good, says nothing. */
  #isNoWitness(member: SimulatedMember): boolean {
    return member.outOfService !== null || this.#nemesis.atlas.has(member);
  }

  #aftermath(): Aftermath {
    const world = this.#world;
    const { workload } = this.#service;
    return new Aftermath({
      world,
      plan: this.#plan,
      fleet: this.#fleet,
      oracle: this.#oracle,
      nemesis: this.#nemesis,
      clients: this.#clients,
      probe: new ServiceProbe({
        world,
        workload,
        operations: this.#operations,
        clients: this.#clients,
      }),
      shipments: this.#shipments,
      ledger: this.#ledger,
      marks: this.#marks,
      digest: this.#service.digest ?? null,
      until: (what, goal, withinMs) => this.#until(what, goal, withinMs),
    });
  }

  /** Waits for `goal`, but not longer than for the first violation. */
  async #until(
    what: string | (() => string),
    goal: () => boolean,
    withinMs: number,
  ): Promise<void> {
    const isOver = (): boolean => {
      takeTurn(this.#ears);
      this.#guard?.checkIdle();
      return this.#violation !== null || goal();
    };
    try {
      await this.#world.runUntil(isOver, { withinMs, maxEvents });
    } catch (error) {
      if (error instanceof OracleViolation) throw error;
      if (isTestingError(error, "OCTOPII_TESTING_EVENT_THREW"))
        throw new OracleViolation("error", `${error.message}\n${stackOf(error.cause)}`);
      const members = this.#fleet.members.map(describeMember).join("; ");
      const { index, configuration } = this.#oracle.configuration;
      const group = `committed ${this.#oracle.committedIndex}, ${show(configuration)} since ${index}`;
      const missing = typeof what === "string" ? what : what();
      throw new OracleViolation(
        "liveness",
        `${missing} did not come about: ${String(error)} (${group}; ${members})`,
      );
    }
    if (this.#violation !== null) throw this.#violation;
  }

  #checkHistory(): void {
    const { model } = this.#service.workload;
    if (model === undefined) return;
    const result = checkLinearizability(model, this.#operations.recorder.operations());
    if (result.verdict === "violation") {
      this.#narrator?.tell("world", "culprit", "the answer that nothing explains", {
        index: result.stuckAt.return,
      });
      throw new OracleViolation("linearizability", result.explanation);
    }
    // A history too tangled to judge is no success: it would hide what it cannot see.
    if (result.verdict !== "unknown") return;
    const advice =
      "ask for fewer operations, or have the model's simplify give unknown outcomes that are as good as each other one input";
    throw new OracleViolation(
      "undecided",
      `${result.unknownPartitions.join(", ") || "the history"} is too tangled to judge; ${advice}`,
    );
  }

  #markPlan(): void {
    const { nodes, remoteClients, mixed } = this.#plan;
    if (nodes === 1) this.#marks.sometimes("a lone node");
    if (nodes === 7) this.#marks.sometimes("seven nodes");
    if (remoteClients > 0) this.#marks.sometimes("remote clients");
    if (mixed) this.#marks.sometimes("mixed options");
  }

  #record(violation: OracleViolation): void {
    if (this.#violation !== null) return;
    this.#violation = violation;
    // Further lines may name files, and a seed is the same wherever they are.
    this.#world.note("world", "violation", violation.message.split("\n", 1)[0] ?? "");
  }

  #result(): ClusterRunResult {
    const violation = this.#violation;
    const { seed, profile = defaultProfile } = this.#options;
    const machines = {
      machines: this.#fleet.members.length,
      configurations: this.#oracle.configurationChanges,
    };
    return {
      seed,
      profile,
      plan: this.#plan,
      nodes: this.#plan.nodes,
      operations: this.#clients.started - this.#clients.leftOut + this.#clients.asked,
      acknowledged: this.#operations.acknowledged,
      faults: this.#nemesis.counts,
      armed: this.#nemesis.armed,
      changes: this.#churn.counts,
      reached: { ...this.#marks.counts, ...machines },
      last: {
        faults: this.#nemesis.struck,
        changes: this.#churn.acts,
        operations: this.#clients.started,
      },
      failure: violation === null ? null : { oracle: violation.oracle, message: violation.message },
      events: this.#world.events,
      virtualMs: Math.round(this.#world.now()),
      hash: this.#world.traceHash(),
    };
  }
}

/** Writes that have no marks are known by their entries, which the guard finds for the answers. */
function bookkeepers<Input, Output>(
  { workload, isGuarded = false }: SimulatedService<Input, Output>,
  record: (violation: OracleViolation) => void,
): { ledger: WriteLedger; guard: ServiceGuard | undefined } {
  const markOfEntry = (index: number): string | null =>
    workload.markOfCommand === undefined ? `entry ${index}` : null;
  const ledger = new WriteLedger(
    (command, index) => workload.markOfCommand?.(command) ?? markOfEntry(index),
  );
  return {
    ledger,
    guard: isGuarded
      ? new ServiceGuard(record, (index) => ledger.acknowledged(markOfEntry(index)))
      : undefined,
  };
}

function makeWorld({ seed, onTrace }: ClusterRunOptions, plan: ClusterPlan): World {
  const { lossPerMillion, duplicatePerMillion, meanDelayMs, streamWindowBytes } = plan;
  return createSimulation({
    seed,
    network: { lossPerMillion, duplicatePerMillion, meanDelayMs },
    disk: restingDisk(plan),
    transport: { idleTimeoutMs: 1_000, connectTimeoutMs: 400, streamWindowBytes },
    ...(onTrace === undefined ? {} : { traceSink: onTrace }),
  });
}
