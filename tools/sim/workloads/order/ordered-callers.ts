import {
  isCoreError,
  isRejection,
  type Node,
  type Replicated,
} from "../../../../packages/core/src/index.ts";
import { proposeMethod } from "../../../../packages/core/src/protocol/methods.ts";
import { RetryTimers } from "../../../../packages/core/src/protocol/retry-timers.ts";
import { ClientSession } from "../../../../packages/core/src/protocol/session.ts";
import { onAbort, sleep } from "../../../../packages/internal/common/src/index.ts";
import { canRetry } from "../../../../packages/testkit/simulator/src/cluster/session-client.ts";
import type { SimulatedMember } from "../../../../packages/testkit/simulator/src/cluster/simulated-member.ts";
import {
  getStack,
  OracleViolation,
} from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import type {
  SideTask,
  SideTaskContext,
} from "../../../../packages/testkit/simulator/src/service/service.ts";
import type { SimulatedProcess } from "../../../../packages/testkit/testing/src/index.ts";
import { connectClient, type RemoteClient } from "../typed/connect-client.ts";
import type { Append, Journal } from "./journal.ts";
import type { OrderChecker } from "./order-checker.ts";

interface Caller {
  readonly name: string;
  readonly target: Replicated;
  readonly process: SimulatedProcess;
  getRole(): string;
  calls: number;
}

const maxPauseMs = 400;
const maxBurst = 8;
const maxCalls = 500;
const maxDelayMs = 30;
/** RPC lets a smaller request overtake one of this size. */
const padding = "-".repeat(70_000);
export const keys: readonly string[] = Array.from({ length: 12 }, (_, at) => `key${at}`);

/** Returns a session whose requests are each delayed on their way, also after their call's end. */
function createShuffledSession({ client, process }: RemoteClient): Replicated {
  const { clock, scheduler, random } = process;
  return new ClientSession({
    clock,
    scheduler,
    retryTimers: new RetryTimers(scheduler),
    requestTimeoutMs: 1_000,
    findCommandError: () => null,
    query: (request, options) => client.query(request, options),
    send: (bytes, { timeoutMs, signal }) =>
      new Promise((resolve, reject) => {
        const stopListening = onAbort(signal, reject);
        sleep(scheduler, random.between(0, maxDelayMs))
          .then(() => client.call(proposeMethod, bytes, { timeoutMs, retry: false }))
          .then(resolve, reject)
          .finally(stopListening)
          .catch(reject);
      }),
  });
}

/** Sends bursts of commands from each node and from two clients, without awaiting any of them. */
export class OrderedCallers implements SideTask {
  readonly #journal: Journal;
  readonly #checker: OrderChecker;
  readonly #hasKeys: boolean;
  readonly #remotes: RemoteClient[] = [];
  /** The calls that have not ended. Those of a dead process never do. */
  readonly #pending = new Set<{ readonly process: SimulatedProcess }>();
  #run!: SideTaskContext;
  #callers = 0;
  #calls = 0;
  #isStopped = false;

  constructor(journal: Journal, checker: OrderChecker, hasKeys: boolean) {
    this.#journal = journal;
    this.#checker = checker;
    this.#hasKeys = hasKeys;
  }

  start(run: SideTaskContext): void {
    this.#run = run;
    for (const role of ["client", "shuffled client"]) {
      const remote = connectClient(run, role.replace(" ", "-"));
      this.#remotes.push(remote);
      const target = role === "client" ? remote.client : createShuffledSession(remote);
      this.#addCaller(target, remote.process, () => role);
    }
  }

  onStarted({ node, process }: SimulatedMember): void {
    if (node === null) return;
    this.#addCaller(node as Node, process, () => (node.isLeader ? "leader" : "follower"));
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** No call may succeed during the final checks, which compare the states with the outcomes. */
  get isIdle(): boolean {
    return [...this.#pending].every(({ process }) => process.state === "dead");
  }

  async finish(): Promise<void> {
    await Promise.all(this.#remotes.map(({ client }) => client.close()));
  }

  #addCaller(target: Replicated, process: SimulatedProcess, getRole: () => string): void {
    this.#callers++;
    const caller = { name: `${process.name}.${this.#callers}`, target, process, getRole, calls: 0 };
    const { random, scheduler } = process;
    const sendBurst = (): void => {
      if (this.#isStopped || this.#calls >= maxCalls) return;
      for (let left = random.between(1, maxBurst); left > 0; left--) void this.#call(caller);
      scheduler.setTimer(
        random.between(1, random.pick([5, maxPauseMs, 4 * maxPauseMs])),
        sendBurst,
      );
    };
    scheduler.setTimer(random.between(1, maxPauseMs), sendBurst);
  }

  async #call(caller: Caller): Promise<void> {
    const { random } = caller.process;
    const { mark, violate } = this.#run;
    const key = this.#hasKeys && random.chance(1, 6) ? random.pick(keys) : undefined;
    this.#calls++;
    caller.calls++;
    const word = key ?? `${caller.name}/${caller.calls}`;
    const isLarge = key === undefined && random.chance(1, 40);
    const isRejected = key === undefined && random.chance(1, 10);
    const role = caller.getRole();
    const call = { process: caller.process };
    this.#pending.add(call);
    try {
      const input = { word, isRejected, padding: isLarge ? padding : "" };
      this.#checker.recordResult(word, await this.#send(caller, input, key));
      mark(`order: ${key ? "keyed" : isLarge ? "large" : role} call applied`);
    } catch (error) {
      if (error instanceof OracleViolation) violate("exactly once", error.message);
      else if (error === "aborted") mark("order: call aborted");
      else if (isRejection(error)) mark("order: call rejected");
      else if (!isCoreError(error)) violate("call order", getStack(error));
      const hasFailed = isRejection(error) || (isCoreError(error) && error.outcome === "failed");
      if (hasFailed && key === undefined) this.#checker.recordFailure(word);
    } finally {
      this.#pending.delete(call);
    }
  }

  /** Some calls are aborted. Some time out early, and half of those are retried with `again`. */
  async #send(caller: Caller, input: Append, idempotencyKey?: string): Promise<number> {
    const { random, scheduler } = caller.process;
    const controller = new AbortController();
    if (random.chance(1, 10))
      scheduler.setTimer(random.between(0, maxDelayMs), () => controller.abort("aborted"));
    const timeoutMs = random.chance(1, 6) ? random.between(1, maxDelayMs) : 1_500;
    const options = { signal: controller.signal, ...(idempotencyKey && { idempotencyKey }) };
    try {
      return await this.#journal.append(caller.target, input, { ...options, timeoutMs });
    } catch (again) {
      if (!canRetry(again)) throw again;
      this.#run.mark("order: unknown outcome");
      if (this.#isStopped || random.chance(1, 2)) throw again;
      caller.calls++;
      this.#checker.recordRetry(input.word, caller.calls);
      return this.#journal.append(caller.target, input, { ...options, timeoutMs: 1_500, again });
    }
  }
}
