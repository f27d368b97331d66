import {
  isCoreError,
  isRejection,
  type Node,
  Rejection,
  type Replicated,
  type SessionCallOptions,
} from "../../../../packages/core/src/index.ts";
import { sleep } from "../../../../packages/internal/common/src/index.ts";
import { canRetry } from "../../../../packages/testkit/simulator/src/cluster/session-client.ts";
import type { SimulatedMember } from "../../../../packages/testkit/simulator/src/cluster/simulated-member.ts";
import { getStack } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import type {
  SideTask,
  SideTaskContext,
} from "../../../../packages/testkit/simulator/src/service/service.ts";
import { createRandom, type SeededRandom } from "../../../../packages/testkit/testing/src/index.ts";
import { connectClient } from "./connect-client.ts";
import { ResendChecker } from "./resend-checker.ts";

type Harm = "fatal" | "slow";
/** Returns a function that sends the same bytes each time, as `again` requires. */
type PrepareWrite = (
  cluster: Replicated,
  number: number,
) => (options: SessionCallOptions) => Promise<unknown>;

/** Higher than the number of any other write. */
const firstNumber = 2_000_000_000;
/** Ten election timeouts, like the default. */
const timeoutMs = 2_400;
const maxCalls = 4;
/** A supervisor restarts a process at once, after an election, or after a whole pause. */
const restartDelaysMs = [50, 400, 3_000];

/**
 * Sends writes that kill their process, or block it for 2.5 to 5 election timeouts, and retries
 * them with `again`. Half of the seeds with other faults have none.
 */
export class HarmfulWrites implements SideTask {
  /** Available once the run has started. */
  checker!: ResendChecker;
  readonly #prepareWrite: PrepareWrite;
  readonly #random: SeededRandom;
  readonly #maxIntervalMs: number;
  readonly #writes = new Map<number, { readonly harm: Harm; runs: number }>();
  readonly #observed = new Set<SimulatedMember>();
  /** Each restarts or resumes a process. */
  readonly #undos = new Set<() => void>();
  readonly #faultPhase = new AbortController();
  #run!: SideTaskContext;
  #isQuiet = false;
  #writing: Promise<void> | undefined;

  constructor(seed: number, maxIntervalMs: number, prepareWrite: PrepareWrite) {
    this.#random = createRandom(`${seed}/harm`);
    this.#maxIntervalMs = maxIntervalMs;
    this.#prepareWrite = prepareWrite;
  }

  start(run: SideTaskContext): void {
    const { faults, changes, lossPerMillion, maxClockSkew, mixed } = run.plan;
    const amounts = [faults.length, changes.length, lossPerMillion, maxClockSkew];
    this.#run = run;
    this.#isQuiet = !mixed && amounts.every((amount) => amount === 0);
    this.checker = new ResendChecker(run, this.#isQuiet);
    if (this.#isQuiet || this.#random.chance(1, 2))
      this.#writing = this.#writeAll().catch((error) => run.violate("resend", getStack(error)));
  }

  onStarted(member: SimulatedMember): void {
    if (this.#observed.has(member)) return;
    this.#observed.add(member);
    let leaderTerm = 0;
    member.listeners.add((event) => {
      if (event.type === "role") leaderTerm = event.role === "leader" ? event.term : 0;
      if (event.type === "commit") this.checker.recordCommit(leaderTerm);
    });
  }

  stop(): void {
    this.#faultPhase.abort();
    for (const undo of this.#undos) undo();
    this.#undos.clear();
  }

  async finish(): Promise<void> {
    await this.#writing;
  }

  /** The handler of every write must call this first, with the ID of its node. */
  onWrite(id: number, number: number): void {
    const write = this.#writes.get(number);
    if (write === undefined) return;
    // The checks of a healed cluster need its members to stay up.
    if (this.#faultPhase.signal.aborted) throw new Rejection("The fault phase has ended.");
    const member = this.#run.fleet.find(id) as SimulatedMember;
    if (member.process.state === "dead") return;
    write.runs++;
    if (write.harm === "fatal") this.#kill(member, number);
    else this.#block(member);
    // The first leader was blocked, so it may have missed the announcement. Without pre-vote, its
    // campaigns then raise the term and depose the second leader (Raft thesis §9.6).
    const keepsLeader = this.#isQuiet && this.#run.plan.tuning.preVote !== false;
    if (write.harm === "slow" && keepsLeader && write.runs > 2)
      this.#run.violate("slow command", `write ${number} ran three times without another fault`);
  }

  #kill(member: SimulatedMember, number: number): void {
    this.checker.recordCrash(number, member);
    member.kill({ resetConnections: this.#random.chance(2, 3) });
    this.#undoAfter(this.#random.pick(restartDelaysMs), () => member.start());
  }

  /** Computation takes no simulated time, so the process is paused after the handler's turn. */
  #block(member: SimulatedMember): void {
    const { process } = member;
    const { tickMs = 100, electionTicks = 10 } = this.#run.plan.tuning;
    if (member.isUnderWatchdog) this.#run.mark("resend: blocked in a pause");
    process.pause();
    this.#undoAfter((tickMs * electionTicks * this.#random.between(25, 50)) / 10, () => {
      process.resume();
      member.disturb();
    });
  }

  #undoAfter(delayMs: number, undo: () => void): void {
    this.#undos.add(undo);
    this.#run.world.scheduler().setTimer(delayMs, () => {
      if (this.#undos.delete(undo)) undo();
    });
  }

  async #writeAll(): Promise<void> {
    const { client, process } = connectClient(this.#run, "harmful");
    const { signal } = this.#faultPhase;
    while (!signal.aborted) {
      await sleep(process.scheduler, this.#random.between(1, this.#maxIntervalMs), signal);
      if (signal.aborted || this.#undos.size > 0) continue;
      const member = this.#random.pick(this.#run.fleet.members);
      if (member.isStarted && this.#random.chance(1, 2)) await this.#writeFrom(member);
      else await this.#writeOne(client);
    }
    await client.close();
  }

  /** A call on a node never settles if its process dies. */
  #writeFrom({ service, exitListeners }: SimulatedMember): Promise<void> {
    return new Promise((resolve, reject) => {
      exitListeners.add(resolve);
      this.#writeOne(service as Node).then(resolve, reject);
    });
  }

  async #writeOne(target: Replicated): Promise<void> {
    const { guard, mark, plan } = this.#run;
    const number = firstNumber + this.#writes.size;
    this.#writes.set(number, { harm: this.#random.pick(["fatal", "fatal", "slow"]), runs: 0 });
    try {
      await this.checker.watch(
        number,
        this.#callUntilKnown(guard?.cluster(target) ?? target, number),
      );
      mark("resend: slow call committed");
    } catch (error) {
      if (this.#faultPhase.signal.aborted) return;
      if (!isCoreError(error) && !isRejection(error)) throw error;
      if (this.#isQuiet && plan.nodes > 1 && canRetry(error)) throw error;
    }
  }

  async #callUntilKnown(cluster: Replicated, number: number): Promise<unknown> {
    const send = this.#prepareWrite(cluster, number);
    let options: SessionCallOptions = { timeoutMs, signal: this.#faultPhase.signal };
    for (let calls = 1; ; calls++) {
      try {
        return await send(options);
      } catch (error) {
        if (!canRetry(error) || calls === maxCalls) throw error;
        options = { ...options, again: error };
      }
    }
  }
}
