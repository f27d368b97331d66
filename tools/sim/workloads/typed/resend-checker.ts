import { isCoreError } from "../../../../packages/core/src/index.ts";
import { isDefiniteFailure } from "../../../../packages/testkit/simulator/src/cluster/calls.ts";
import type { RunContext } from "../../../../packages/testkit/simulator/src/cluster/fleet.ts";
import type { SimulatedMember } from "../../../../packages/testkit/simulator/src/cluster/simulated-member.ts";
import { OracleViolation } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { SimulatedProcess } from "../../../../packages/testkit/testing/src/index.ts";

/** The cluster at the moment when a command ended a process in a pause. */
interface FatalPause {
  readonly leader: SimulatedMember;
  /** The processes that may have known the list of commands. */
  readonly witnesses: ReadonlyMap<SimulatedMember, SimulatedProcess>;
  readonly membership: string;
}

/** Checks what a fatal command costs: how many processes it ends, and which other calls fail. */
export class ResendChecker {
  readonly #run: RunContext;
  readonly #isQuiet: boolean;
  readonly #crashedOutsidePause = new Set<number>();
  readonly #fatalPauses = new Map<number, FatalPause>();
  /** Whether each write with a known outcome must be in the final state. */
  readonly #outcomes = new Map<number, boolean>();
  #lastFatalPauseAt = -1;
  /** The highest term in which a leader has committed an entry. */
  #term = 0;

  /** @param isQuiet - Whether only commands can stop a leader in this run. */
  constructor(run: RunContext, isQuiet: boolean) {
    this.#run = run;
    this.#isQuiet = isQuiet;
  }

  recordCommit(term: number): void {
    this.#term = Math.max(this.#term, term);
  }

  /**
   * A command may end one process with its first attempt, and one in a pause. Two majorities can
   * share as little as one voter, so any voter's restart can lose the list and allow another crash.
   */
  recordCrash(number: number, leader: SimulatedMember): void {
    const { fleet, oracle, world, violate } = this.#run;
    this.#outcomes.set(number, false);
    if (!leader.isUnderWatchdog) {
      if (this.#crashedOutsidePause.has(number))
        violate("crash bound", `write ${number} ended two processes outside a pause`);
      this.#crashedOutsidePause.add(number);
      return;
    }
    const alive = fleet.members.filter(({ node }) => node !== null);
    const witnesses = new Map(alive.map((member) => [member, member.process]));
    const membership = JSON.stringify([oracle.configurationChanges, leader.node?.status().members]);
    const earlier = this.#fatalPauses.get(number);
    if (earlier?.membership === membership) this.#checkForgotten(number, earlier);
    this.#fatalPauses.set(number, { leader, witnesses, membership });
    this.#lastFatalPauseAt = world.now();
    this.#run.mark("resend: crash in a pause");
  }

  #checkForgotten(number: number, { leader, witnesses }: FatalPause): void {
    const { mark, violate } = this.#run;
    const restarted = [...witnesses.keys()].filter((one) => one.process !== witnesses.get(one));
    if (restarted.length === 0)
      violate("crash bound", `write ${number} ran in a second pause, although no voter restarted`);
    else if (witnesses.size > 1 && restarted.every((one) => one === leader))
      mark("resend: list lost with its leader");
    else mark("resend: list lost in restarts");
  }

  /** Records the outcome of a write that has just been called. `call` includes its retries. */
  async watch<Result>(number: number, call: Promise<Result>): Promise<Result> {
    const term = this.#term;
    const startedAt = this.#run.world.now();
    try {
      const result = await call;
      if (this.#outcomes.has(number))
        this.#run.violate("crash bound", `the fatal write ${number} succeeded`);
      this.#outcomes.set(number, true);
      return result;
    } catch (error) {
      if (isCoreError(error, "OCTOPII_HANDLER_FAILED")) this.#checkSuspect(number, term, startedAt);
      if (isDefiniteFailure(error)) this.#outcomes.set(number, false);
      throw error;
    }
  }

  /** Announcements are not observable, so with other faults any change of leader is accepted. */
  #checkSuspect(number: number, term: number, startedAt: number): void {
    const { mark, violate } = this.#run;
    const isExplained = this.#isQuiet ? this.#lastFatalPauseAt >= startedAt : this.#term > term;
    if (!isExplained)
      violate("suspect", `write ${number} failed, but no leader was lost in a pause`);
    mark(this.#outcomes.has(number) ? "resend: fatal call failed" : "resend: harmless call failed");
  }

  /** @throws {OracleViolation} if the writes of the final state contradict an outcome. */
  checkApplied(numbers: readonly number[]): void {
    const applied = new Set(numbers);
    if (applied.size < numbers.length)
      throw new OracleViolation("exactly once", `a write was applied twice: ${numbers.join()}`);
    for (const [number, isApplied] of this.#outcomes) {
      if (isApplied && !applied.has(number))
        throw new OracleViolation("acknowledged write", `write ${number} was not applied`);
      if (!isApplied && applied.has(number))
        throw new OracleViolation("failed write", `write ${number} failed, but was applied`);
    }
  }
}
