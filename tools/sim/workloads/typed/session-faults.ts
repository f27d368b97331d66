import {
  isCoreError,
  isRejection,
  type Replicated,
  type Session,
} from "../../../../packages/core/src/index.ts";
import { callByName } from "../../../../packages/core/src/machines/typed/call-by-name.ts";
import { sleep } from "../../../../packages/internal/common/src/index.ts";
import { getStack } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import type {
  SideTask,
  SideTaskContext,
} from "../../../../packages/testkit/simulator/src/service/service.ts";
import { connectClient, type RemoteClient } from "./connect-client.ts";
import type { BeforeRetry } from "./ledger-writer.ts";

const maxPauseMs = 1_000;

type Write = (cluster: Replicated, beforeRetry?: BeforeRetry) => Promise<unknown>;

/**
 * Writes from a client whose session is evicted, or whose results are purged, while an outcome is
 * unknown. The usual checks apply to its writes, and one must succeed on the healed cluster.
 */
export class SessionFaults implements SideTask {
  readonly #write: Write;
  #run!: SideTaskContext;
  #remote!: RemoteClient;
  /** Opened explicitly, because the ID of a client's own session is hidden. */
  #session: Session | undefined;
  #writing: Promise<void> | undefined;
  /** Aborts the last write, which must not be acknowledged during the final checks. */
  readonly #faultPhase = new AbortController();

  constructor(write: Write) {
    this.#write = write;
  }

  start(run: SideTaskContext): void {
    this.#run = run;
    this.#remote = connectClient(run, "evicted", "admin");
    this.#writing = this.#writeAll().catch((error) => run.violate("session", getStack(error)));
  }

  stop(): void {
    this.#faultPhase.abort();
  }

  async finish(): Promise<void> {
    await this.#writing;
    let isDone = !this.#remote.knowsMember();
    while (!isDone) isDone = await this.#tryWrite();
    await this.#remote.client.close();
  }

  async #writeAll(): Promise<void> {
    const { signal } = this.#faultPhase;
    try {
      while (!signal.aborted) await this.#tryWrite(signal);
    } catch (error) {
      if (error !== signal.reason) throw error;
    }
  }

  /** Returns whether it has succeeded. Injects faults if it has the fault phase's `signal`. */
  async #tryWrite(signal?: AbortSignal): Promise<boolean> {
    const { client, process } = this.#remote;
    const { guard, mark } = this.#run;
    await sleep(process.scheduler, process.random.between(1, maxPauseMs));
    try {
      const limits = signal ? { signal } : {};
      this.#session ??= await client.openSession(limits);
      const session = this.#session;
      const target: Replicated = {
        propose: (command, options) => session.propose(command, { ...options, ...limits }),
        query: (request, options) => session.query(request, options),
      };
      const beforeRetry = signal && (() => this.#injectFault(session.id));
      await this.#write(guard?.cluster(target) ?? target, beforeRetry);
      if (signal) await this.#sendForbidden(guard?.cluster(target) ?? target);
      return true;
    } catch (error) {
      if (!isCoreError(error) && !isRejection(error)) throw error;
      if (isCoreError(error, "OCTOPII_CORE_SESSION_EXPIRED"))
        mark(error.details.limit === "result" ? "typed: result dropped" : "typed: session evicted");
      return false;
    }
  }

  /** Sends a command that the leader must refuse. Its handler fails the run. */
  async #sendForbidden(target: Replicated): Promise<void> {
    const { random } = this.#remote.process;
    try {
      await callByName(target, random.pick(["internal", "invalid"]), random.uint32());
    } catch (error) {
      if (isCoreError(error, "OCTOPII_PERMISSION_DENIED")) this.#run.mark("typed: access denied");
      else if (isCoreError(error, "OCTOPII_INVALID_INPUT")) this.#run.mark("typed: input refused");
      else throw error;
    }
  }

  async #injectFault(session: number): Promise<void> {
    const { client, process } = this.#remote;
    const { random } = process;
    try {
      if (random.chance(1, 3)) await client.purgeLogAt(random.pick(client.addresses));
      else await this.#evict(session);
    } catch (error) {
      if (!isCoreError(error)) throw error;
    }
  }

  /** An eviction takes thousands of sessions. Closing it through another has the same effect. */
  async #evict(id: number): Promise<void> {
    const other = await this.#remote.client.openSession();
    await Object.assign(other, { id }).close();
  }
}
