import {
  type Consistency,
  isCoreError,
  isRejection,
  type Rejection,
  type Replicated,
} from "@octopii/core";
import type { Scheduler } from "@octopii/interfaces";
import type { SeededRandom, World } from "@octopii/testing";
import {
  createHistoryRecorder,
  type HistoryEvent,
  type HistoryRecorder,
} from "../linearizability/index.js";
import { textOf } from "../linearizability/text-of.js";
import { OracleViolation, stackOf } from "../oracles/violation.js";
import type { WriteLedger } from "../oracles/write-ledger.js";
import type { ClusterPlan } from "../plan/plan.js";
import type { Workload } from "../service/service.js";
import type { ServiceGuard } from "../service/service-guard.js";
import { Calls, isCertainFailure } from "./calls.js";
import type { SimulatedMember } from "./simulated-member.js";

/** What operations are made and judged with. */
export interface OperationParts<Input, Output> {
  readonly seed: number;
  readonly world: World;
  readonly plan: ClusterPlan;
  readonly workload: Workload<Input, Output>;
  readonly ledger: WriteLedger;
  readonly guard?: ServiceGuard | undefined;
  /** The highest index that anybody has committed. */
  readonly committedIndex: () => number;
  readonly violate: (oracle: string, message: string) => void;
  /** The same for what another oracle has thrown. */
  readonly record: (violation: OracleViolation) => void;
  /** Told of each call and each ending, where the run is traced. */
  readonly onCall?:
    | ((event: HistoryEvent<Input, Output>, target: Target | null) => void)
    | undefined;
}

/** Whom one operation is asked of. `member` is null for a client on a machine of its own. */
export interface Target {
  readonly cluster: Replicated;
  readonly member: SimulatedMember | null;
  readonly patienceMs: number;
}

/** How an operation ended. `refused`: by the state machine, which is an answer; `failed`: it never happened; `unknown`: nobody knows. */
export interface Ending {
  /** Who goes on in the client's place. */
  readonly process: number;
  readonly outcome: "ok" | "refused" | "failed" | "unknown";
  /** What the client was told; empty for a success. */
  readonly why: string;
  /** Whether it succeeded and proposed something, rather than only read. */
  readonly hasWritten: boolean;
}

/** Every operation that anybody asks of a cluster: written down, timed, and held against what else is known. */
export class Operations<Input, Output> {
  readonly recorder: HistoryRecorder<Input, Output>;
  acknowledged = 0;
  /** Operations that proposed something, whatever came of it. */
  #proposing = 0;
  /** Of those, the ones that succeeded. */
  #written = 0;
  #lastRefusal = "nobody answered";
  /** The first refusal that the model was not told of. */
  #unjudged: string | null = null;
  readonly #parts: OperationParts<Input, Output>;
  readonly #scheduler: Scheduler;

  constructor(parts: OperationParts<Input, Output>) {
    this.#parts = parts;
    this.#scheduler = parts.world.scheduler();
    this.recorder = createHistoryRecorder<Input, Output>({ clock: parts.world.clock() });
  }

  /** One operation, from its call to its answer or the end of the client's patience, whichever comes first. `target` is null if nobody is alive. */
  run(
    process: number,
    input: Input,
    target: Target | null,
    random: SeededRandom,
    then: (ending: Ending) => void,
  ): void {
    const { workload, world } = this.#parts;
    this.recorder.invoke(process, input);
    this.#tell(target);
    if (target === null) {
      const ending = this.#failed(process, input, "no member is alive");
      this.#tell(target);
      return then(ending);
    }
    const committedIndex = this.#parts.committedIndex();
    const calls = new Calls(this.#parts.guard?.cluster(target.cluster) ?? target.cluster, world);
    let over = false;
    const finish = (record: () => Ending): void => {
      if (over) return;
      over = true;
      timer.cancel();
      target.member?.mourners.delete(mourn);
      const ending = record();
      this.#tell(target);
      this.#tally(ending, calls);
      then(ending);
    };
    const timer = this.#scheduler.setTimer(target.patienceMs, () => {
      this.#checkSettled(target, input, calls);
      finish(() => this.#unknown(process, "no answer"));
    });
    // No answer comes from the dead, but one may be on its way in this very turn.
    const mourn = (): void =>
      void this.#scheduler.nextTurn(() => finish(() => this.#unknown(process, "its process died")));
    target.member?.mourners.add(mourn);
    const consistency = this.#consistency(random);
    const call = async (): Promise<Output> => workload.call(calls, input, consistency);
    call().then(
      (output) =>
        finish(() => {
          if (calls.isFresh) this.#checkFresh(target.member, input, committedIndex);
          return this.#succeeded(process, input, output, calls);
        }),
      (error: unknown) => finish(() => this.#endedBy(error, process, input, calls)),
    );
  }

  /** Where nothing succeeds, nothing is shown. @throws {OracleViolation} if no operation was acknowledged, or no write of a workload that writes. */
  checkWorth(): void {
    const hasWritten = this.#written > 0 || this.#parts.guard?.hasAccepted === true;
    if (this.acknowledged > 0 && (hasWritten || this.#proposing === 0)) return;
    const what = this.acknowledged === 0 ? "operation" : "write";
    throw new OracleViolation(
      "nothing acknowledged",
      `no ${what} ever succeeded, so this run shows nothing: ${this.#lastRefusal}`,
    );
  }

  /** Tells of what was recorded last. */
  #tell(target: Target | null): void {
    this.#parts.onCall?.(this.recorder.events.at(-1) as HistoryEvent<Input, Output>, target);
  }

  /** Who refuses whatever it likes is linearizable, unless the model hears of it. @throws {OracleViolation} if there is one, and it has not. */
  checkRefusals(): void {
    if (this.#unjudged === null || this.#parts.workload.model === undefined) return;
    const advice =
      "if that may be, give the workload an outputOfRefusal, so that its model can judge when";
    throw new OracleViolation("refusal", `${this.#unjudged}; ${advice}`);
  }

  #tally({ outcome, why, hasWritten }: Ending, { proposals }: Calls): void {
    if (proposals > 0) this.#proposing++;
    if (hasWritten) this.#written++;
    if (outcome === "refused") this.#lastRefusal = why;
  }

  #endedBy(error: unknown, process: number, input: Input, calls: Calls): Ending {
    // There are too few for any to be forgotten, and none is closed that is still written in.
    if (isCoreError(error, "OCTOPII_CORE_SESSION_EXPIRED"))
      this.#parts.violate("session", `the session of process ${process} is gone: ${error.message}`);
    // That nobody knows what came of it is for the cluster to say; whatever else is thrown is a mistake, and would hide behind it.
    if (!isRejection(error) && !isCoreError(error))
      this.#parts.violate(
        "error",
        `seed ${this.#parts.seed}: the workload's call for ${show(input)} threw what no cluster throws: ${stackOf(error)}`,
      );
    if (calls.mayHaveHappened) return this.#unknown(process, String(error));
    if (isRejection(error)) return this.#rejected(process, input, error);
    return isCertainFailure(error)
      ? this.#failed(process, input, String(error))
      : this.#unknown(process, String(error));
  }

  /** A call on a node that ran all the while has a deadline, and settles by it, whatever happens elsewhere. */
  #checkSettled({ member, patienceMs }: Target, input: Input, { open, openSince }: Calls): void {
    const { world, violate } = this.#parts;
    if (open === 0)
      violate(
        "real time",
        `the workload's call for ${show(input)} waits for something that is not simulated; await only the cluster there`,
      );
    // What an operation asked for later than at its beginning is not late yet; a millisecond is for rounding.
    if (openSince === null || world.now() - openSince < patienceMs - 1) return;
    if (member?.undisturbedSince(openSince) ?? true)
      violate(
        "settle",
        `${show(input)} on ${member?.host ?? "a remote client"} did not settle, though the node ran all the while`,
      );
  }

  /** Whoever answers has applied all that anybody had committed when it was asked, whether this question's answer rests on that or not. */
  #checkFresh(member: SimulatedMember | null, input: Input, committedIndex: number): void {
    const appliedIndex = member?.node?.status().appliedIndex ?? committedIndex;
    if (appliedIndex >= committedIndex) return;
    const what = `${show(input)} was answered by ${member?.host} as of entry ${appliedIndex}`;
    this.#parts.violate(
      "freshness",
      `${what}, though ${committedIndex} had been committed before it was asked`,
    );
  }

  #consistency(random: SeededRandom): Consistency {
    const mayUseLeases = this.#parts.plan.tuning.leaseReads ?? false;
    return mayUseLeases && random.chance(2, 3) ? "lease" : "linearizable";
  }

  #succeeded(process: number, input: Input, output: Output, { proposals }: Calls): Ending {
    if (output === undefined && this.#parts.workload.model !== undefined)
      this.#parts.violate(
        "error",
        `the workload's call for ${show(input)} gave undefined, which a model takes for any answer; give null for nothing`,
      );
    this.acknowledged++;
    this.#parts.ledger.acknowledged(this.#markOf(input));
    this.recorder.ok(process, output);
    this.#parts.world.note(`client${process}`, "client:ok", this.acknowledged);
    return { process, outcome: "ok", why: "", hasWritten: proposals > 0 };
  }

  #failed(process: number, input: Input, why: string): Ending {
    try {
      this.#parts.ledger.failed(this.#markOf(input));
    } catch (error) {
      // Thrown on from here it would reach nobody but the process.
      if (!(error instanceof OracleViolation)) throw error;
      this.#parts.record(error);
    }
    return { ...this.#refused(process, why), outcome: "failed" };
  }

  /** The state machine said no: an answer like any other, if the workload can put it as one. */
  #rejected(process: number, input: Input, rejection: Rejection): Ending {
    const why = String(rejection);
    const output = this.#parts.workload.outputOfRefusal?.(input, rejection);
    if (output === undefined) {
      this.#unjudged ??= `${show(input)} was refused (${why})`;
      return this.#refused(process, why);
    }
    this.recorder.ok(process, output);
    this.#parts.world.note(`client${process}`, "client:fail", why);
    return { process, outcome: "refused", why, hasWritten: false };
  }

  /** It had no effect, though the state machine may have seen it: to refuse a command is to apply it. */
  #refused(process: number, why: string): Ending {
    this.recorder.fail(process, why);
    this.#parts.world.note(`client${process}`, "client:fail", why);
    return { process, outcome: "refused", why, hasWritten: false };
  }

  #unknown(process: number, why: string): Ending {
    this.recorder.info(process, why);
    this.#parts.world.note(`client${process}`, "client:unknown", why);
    return { process: this.recorder.newProcess(), outcome: "unknown", why, hasWritten: false };
  }

  #markOf(input: Input): string | null {
    return this.#parts.workload.markOfInput?.(input) ?? null;
  }
}

/** So much of an input is shown, in characters. */
const maxShown = 200;

/** An input in a sentence. */
export function show(input: unknown): string {
  const text = textOf(input);
  return text.length > maxShown ? `${text.slice(0, maxShown)}…` : text;
}
