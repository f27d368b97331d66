import {
  type Consistency,
  isCoreError,
  isRejection,
  type Rejection,
  type Replicated,
} from "@octopii/core";
import type { Scheduler } from "@octopii/interfaces";
import type { SeededRandom, World } from "@octopii/testing";
import { formatValue, shorten } from "../linearizability/format-value.ts";
import {
  createHistoryRecorder,
  type HistoryEvent,
  type HistoryRecorder,
} from "../linearizability/index.ts";
import { getStack, OracleViolation, runCheck } from "../oracles/violation.ts";
import type { WriteLedger } from "../oracles/write-ledger.ts";
import type { ClusterPlan } from "../plan/plan.ts";
import type { Workload } from "../service/service.ts";
import type { ServiceGuard } from "../service/service-guard.ts";
import { Calls, isDefiniteFailure } from "./calls.ts";
import { type Endpoint, isEndpoint } from "./service-host.ts";
import type { SimulatedMember } from "./simulated-member.ts";

/** The dependencies of {@link Operations}. */
export interface OperationDependencies {
  readonly world: World;
  readonly plan: ClusterPlan;
  readonly workload: Workload<unknown, unknown>;
  readonly ledger: WriteLedger;
  readonly guard?: ServiceGuard | undefined;
  /** The highest index that any node has committed. */
  readonly committedIndex: () => number;
  readonly violate: (oracle: string, message: string) => void;
  /** Records a violation that another oracle has thrown. */
  readonly record: (violation: OracleViolation) => void;
  /** Called for each invocation and completion. Set only in traced runs. */
  readonly onCall?:
    | ((event: HistoryEvent<unknown, unknown>, target: Target | null) => void)
    | undefined;
}

/** Where an operation is sent. `member` is null for a remote client. */
export interface Target {
  readonly cluster: Replicated | Endpoint;
  readonly member: SimulatedMember | null;
  readonly timeoutMs: number;
}

/**
 * How an operation ended: `rejected` by the state machine (a valid result), `failed` without
 * effect, or with an `unknown` outcome.
 */
export interface Completion {
  /** The process ID for the client's next operation. */
  readonly process: number;
  readonly outcome: "ok" | "rejected" | "failed" | "unknown";
  /** The error message. Empty on success. */
  readonly why: string;
  /** Whether it succeeded and proposed a command. */
  readonly hasWritten: boolean;
}

/** Runs client operations, records them in the history, and checks deadlines and freshness. */
export class Operations {
  readonly recorder: HistoryRecorder<unknown, unknown>;
  acknowledged = 0;
  /** Operations that proposed a command, with any outcome. */
  #proposing = 0;
  /** Operations that proposed a command and succeeded. */
  #written = 0;
  #lastRejection = "no response";
  /** The first rejection that was not passed to the model. */
  #unmodeledRejection: string | null = null;
  readonly #deps: OperationDependencies;
  readonly #scheduler: Scheduler;

  constructor(deps: OperationDependencies) {
    this.#deps = deps;
    this.#scheduler = deps.world.scheduler();
    this.recorder = createHistoryRecorder({ clock: deps.world.clock() });
  }

  /** Runs one operation until it completes or times out. `target` is null if no node is running. */
  run(
    process: number,
    input: unknown,
    target: Target | null,
    random: SeededRandom,
    then: (completion: Completion) => void,
  ): void {
    const { workload, world } = this.#deps;
    this.recorder.invoke(process, input);
    this.#trace(target);
    if (target === null) {
      const completion = this.#recordFailure(process, input, "no member is running");
      this.#trace(target);
      return then(completion);
    }
    const committedIndex = this.#deps.committedIndex();
    const calls = new Calls(world);
    const cluster = this.#track(target.cluster, calls);
    let over = false;
    const finish = (record: () => Completion): void => {
      if (over) return;
      over = true;
      timer.cancel();
      target.member?.exitListeners.delete(onExit);
      const completion = record();
      this.#trace(target);
      this.#tally(completion, calls);
      then(completion);
    };
    const timer = this.#scheduler.setTimer(target.timeoutMs, () => {
      this.#checkDeadline(target, input, calls);
      finish(() => this.#recordUnknown(process, "no response"));
    });
    // A dead process cannot respond, but a response may already be pending in this turn.
    const onExit = (): void =>
      void this.#scheduler.nextTurn(() =>
        finish(() => this.#recordUnknown(process, "its process died")),
      );
    target.member?.exitListeners.add(onExit);
    const consistency = this.#consistency(random);
    const call = async (): Promise<unknown> => workload.call(cluster, input, consistency);
    call().then(
      (output) =>
        finish(() => {
          if (calls.isFresh) this.#checkFresh(target.member, input, committedIndex);
          return this.#recordSuccess(process, input, output, calls);
        }),
      (error: unknown) => finish(() => this.#recordError(error, process, input, calls)),
    );
  }

  /**
   * Fails a run in which nothing succeeded, because it tests nothing.
   * @throws {OracleViolation} if no operation was acknowledged, or if every write failed.
   */
  checkAnySucceeded(): void {
    const hasWritten = this.#written > 0 || this.#deps.guard?.hasAccepted === true;
    if (this.acknowledged > 0 && (hasWritten || this.#proposing === 0)) return;
    const what = this.acknowledged === 0 ? "operation" : "write";
    throw new OracleViolation(
      "nothing acknowledged",
      `no ${what} succeeded, so this run tested nothing: ${this.#lastRejection}`,
    );
  }

  #track(cluster: Replicated | Endpoint, calls: Calls): Replicated {
    // The workload of a hosted service expects the service's own API.
    if (isEndpoint(cluster)) return cluster.track(calls) as Replicated;
    return calls.track(this.#deps.guard?.cluster(cluster) ?? cluster);
  }

  /** Traces the most recent history event. */
  #trace(target: Target | null): void {
    this.#deps.onCall?.(this.recorder.events.at(-1) as HistoryEvent<unknown, unknown>, target);
  }

  /**
   * Rejected operations are omitted from the history, so a state machine that rejects arbitrarily
   * would pass as linearizable.
   * @throws {OracleViolation} if the workload has a model and a rejection was not passed to it.
   */
  checkRejections(): void {
    if (this.#unmodeledRejection === null || this.#deps.workload.model === undefined) return;
    const advice =
      "if this is expected, add rejectionToOutput() to the workload so that its model can check it";
    throw new OracleViolation("unmodeled rejection", `${this.#unmodeledRejection}; ${advice}`);
  }

  #tally({ outcome, why, hasWritten }: Completion, { proposals }: Calls): void {
    if (proposals > 0) this.#proposing++;
    if (hasWritten) this.#written++;
    if (outcome === "rejected") this.#lastRejection = why;
  }

  #recordError(error: unknown, process: number, input: unknown, calls: Calls): Completion {
    if (error instanceof OracleViolation) this.#deps.record(error);
    // A run has too few sessions for eviction, and never closes one that is in use. A purge or
    // large results can drop a result, however.
    if (isCoreError(error, "OCTOPII_CORE_SESSION_EXPIRED") && error.details.limit !== "result")
      this.#deps.violate("session", `the session of process ${process} expired: ${error.message}`);
    // Any other error is a bug in the workload and must not pass as an unknown outcome.
    if (!isRejection(error) && !isCoreError(error))
      this.#deps.violate(
        "error",
        `seed ${this.#deps.world.seed}: workload.call() for ${show(input)} threw an error that is neither a CoreError nor a Rejection: ${getStack(error)}`,
      );
    if (calls.mayHaveHappened) return this.#recordUnknown(process, String(error));
    if (isRejection(error)) return this.#recordRejection(process, input, error);
    return isDefiniteFailure(error)
      ? this.#recordFailure(process, input, String(error))
      : this.#recordUnknown(process, String(error));
  }

  /** Checks that a call on a node that kept running settled by its deadline. */
  #checkDeadline({ member, timeoutMs }: Target, input: unknown, calls: Calls): void {
    const { open, openSince, mayWait } = calls;
    const { world, violate } = this.#deps;
    if (open === 0 && !mayWait)
      violate(
        "real time",
        `workload.call() for ${show(input)} awaits something outside the simulation; await only calls to the cluster`,
      );
    // A later call of the same operation is not overdue yet. Allow 1 ms for rounding.
    if (openSince === null || world.now() - openSince < timeoutMs - 1) return;
    if (member?.undisturbedSince(openSince) ?? true)
      violate(
        "deadline",
        `${show(input)} on ${member?.host ?? "a remote client"} missed its deadline although the node kept running`,
      );
  }

  /**
   * Checks that the responding node has applied everything that was committed before the call, even
   * if the response does not depend on it.
   */
  #checkFresh(member: SimulatedMember | null, input: unknown, committedIndex: number): void {
    const appliedIndex = member?.node?.status().appliedIndex ?? committedIndex;
    if (appliedIndex >= committedIndex) return;
    const what = `${member?.host} responded to ${show(input)} at applied index ${appliedIndex}`;
    this.#deps.violate(
      "freshness",
      `${what}, but index ${committedIndex} was committed before the call`,
    );
  }

  #consistency(random: SeededRandom): Consistency {
    const mayUseLeases = this.#deps.plan.tuning.leaseReads ?? false;
    return mayUseLeases && random.chance(2, 3) ? "lease" : "linearizable";
  }

  #recordSuccess(
    process: number,
    input: unknown,
    output: unknown,
    { proposals }: Calls,
  ): Completion {
    if (output === undefined && this.#deps.workload.model !== undefined)
      this.#deps.violate(
        "error",
        `workload.call() for ${show(input)} returned undefined, which a model treats as an unknown result; return null instead`,
      );
    this.acknowledged++;
    this.#deps.ledger.acknowledged(this.#getWriteId(input));
    this.recorder.ok(process, output);
    this.#deps.world.note(`client${process}`, "client:ok", this.acknowledged);
    return { process, outcome: "ok", why: "", hasWritten: proposals > 0 };
  }

  #recordFailure(process: number, input: unknown, why: string): Completion {
    runCheck(this.#deps.record, () => this.#deps.ledger.failed(this.#getWriteId(input)));
    return { ...this.#recordNoEffect(process, why), outcome: "failed" };
  }

  /** Records a rejection as a normal output if the workload can convert it to one. */
  #recordRejection(process: number, input: unknown, rejection: Rejection): Completion {
    const why = String(rejection);
    const output = this.#deps.workload.rejectionToOutput?.(input, rejection);
    if (output === undefined) {
      this.#unmodeledRejection ??= `${show(input)} was rejected (${why})`;
      return this.#recordNoEffect(process, why);
    }
    this.recorder.ok(process, output);
    this.#deps.world.note(`client${process}`, "client:fail", why);
    return { process, outcome: "rejected", why, hasWritten: false };
  }

  /** Records an operation without effect. A rejected command still counts as applied. */
  #recordNoEffect(process: number, why: string): Completion {
    this.recorder.fail(process, why);
    this.#deps.world.note(`client${process}`, "client:fail", why);
    return { process, outcome: "rejected", why, hasWritten: false };
  }

  #recordUnknown(process: number, why: string): Completion {
    this.recorder.info(process, why);
    this.#deps.world.note(`client${process}`, "client:unknown", why);
    return { process: this.recorder.newProcess(), outcome: "unknown", why, hasWritten: false };
  }

  #getWriteId(input: unknown): string | null {
    return this.#deps.workload.getInputWriteId?.(input) ?? null;
  }
}

/** Formats a value for a message. */
export const show = (value: unknown): string => shorten(formatValue(value));
