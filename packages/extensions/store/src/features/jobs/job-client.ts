import { anObject, anything, aSignal, aString, checkArgument, checkOptions } from "@octopii/common";
import { decodeValue } from "../../data/encoding/values.ts";
import type { ModuleDefinition } from "../../definition/definition.ts";
import { isStoreError, StoreError } from "../../definition/errors.ts";
import type { EnqueueOptions, JobFailure, JobState, WorkerOptions } from "../../definition/jobs.ts";
import type { LiveOptions } from "../../definition/live.ts";
import type { CallOptions, CommandOptions, JobClient } from "../../definition/store.ts";
import type { CallerRelease } from "../../schema/release.ts";
import { type BulkRequest, type BulkResponse, checkBulkRequest } from "./bulk-change.ts";
import type { JobConnection } from "./job-attempt.ts";
import { JobWorker } from "./job-worker.ts";
import { expectDeduplicationMode } from "./shared.ts";

/** The result of the query `$jobs.ending` for a finished job. */
interface Finished {
  readonly state: JobState;
  readonly result: Uint8Array | undefined;
  readonly error: JobFailure | undefined;
}

/** What the workers of a node share. A client's worker states the release of its definition. */
export interface NodeSettings {
  readonly release: CallerRelease;
  readonly closeTimeoutMs: number;
}

/** Implements `Store.jobs`, and owns the workers that were started through it. */
export class JobService {
  readonly #connection: JobConnection;
  readonly #node: NodeSettings | undefined;
  readonly #workers = new Set<JobWorker>();
  #isClosed = false;

  constructor(connection: JobConnection, node?: NodeSettings) {
    this.#connection = connection;
    this.#node = node;
  }

  get hasWorkers(): boolean {
    return this.#workers.size > 0;
  }

  hasWorkerFor(name: string): boolean {
    return [...this.#workers].some((worker) => worker.claims(name));
  }

  get isBusy(): boolean {
    return [...this.#workers].some((worker) => worker.isBusy);
  }

  createClient(): JobClient {
    const { command, query } = this.#connection;
    const bind = (call: typeof command, method: string) => call.bind(null, `$jobs.${method}`);
    const client: Record<keyof JobClient, unknown> = {
      enqueue: async (
        name: string,
        input: unknown,
        options?: EnqueueOptions,
        callOptions?: CommandOptions,
      ) => {
        expectDeduplicationMode(options);
        return command("$jobs.enqueue", [name, input, options], callOptions);
      },
      get: bind(query, "get"),
      list: bind(query, "list"),
      page: bind(query, "page"),
      status: bind(query, "status").bind(null, undefined),
      cancel: bind(command, "cancel"),
      retry: bind(command, "retry"),
      promote: bind(command, "promote"),
      delete: bind(command, "delete"),
      cancelAll: this.#changeAll.bind(this, "cancel"),
      retryAll: (name: string, options?: CallOptions) =>
        this.#changeAll("retry", name, ["failed"], options),
      promoteAll: (name: string, options?: CallOptions) =>
        this.#changeAll("promote", name, ["delayed"], options),
      deleteAll: this.#changeAll.bind(this, "delete"),
      pause: bind(command, "pause"),
      resume: bind(command, "resume"),
      wait: this.#wait.bind(this),
      startWorker: (definition: ModuleDefinition, options?: WorkerOptions) => {
        const worker = this.createWorker(definition, options);
        worker.start();
        return worker;
      },
    };
    return client as JobClient;
  }

  /** Returns a worker that has not started. */
  createWorker(definition: ModuleDefinition, options: WorkerOptions = {}): JobWorker {
    checkArgument("jobs.startWorker()", "definition.jobs", definition?.jobs, anObject);
    if (this.#isClosed) throw new StoreError("OCTOPII_CLOSED", "The node or client is closed.");
    const { version, release: number } = definition as { version?: number; release?: number };
    // Like a client without `release`, a worker without one accepts the jobs of any release.
    const { release = { version, number: number || undefined }, closeTimeoutMs } = this.#node ?? {};
    const worker = new JobWorker(definition, options, this.#connection, release, closeTimeoutMs);
    for (const one of this.#workers) if (one.isStopped) this.#workers.delete(one);
    this.#workers.add(worker);
    return worker;
  }

  /** Closes the workers gracefully. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#workers].map((worker) => worker.close()));
  }

  /** Closes the workers, and hands their running jobs back at once. */
  closeNow(): Promise<void> {
    const closed = this.close();
    for (const worker of this.#workers) worker.releaseAll();
    return closed;
  }

  abandon(): void {
    this.#isClosed = true;
    for (const worker of this.#workers) worker.abandon();
  }

  async #changeAll(
    action: BulkRequest["action"],
    name: string,
    states: JobState[],
    options: CallOptions = {},
  ): Promise<number> {
    const call = `jobs.${action}All()`;
    const request = { action, name, states };
    checkBulkRequest(request);
    // Refuse an idempotency key, which cannot identify several commands.
    checkOptions(call, options, { timeoutMs: anything, signal: aSignal });
    let count = 0;
    let progress: BulkResponse["progress"];
    try {
      do {
        const step = { ...request, progress };
        const response = await this.#connection.command("$jobs.changeAll", step, options);
        count += (response as BulkResponse).count;
        progress = (response as BulkResponse).progress;
      } while (progress !== undefined);
      return count;
    } catch (cause) {
      if (count === 0 || !isStoreError(cause)) throw cause;
      const message = `${call} stopped after ${count} jobs. Repeat it for the others. ${cause.message}`;
      throw new StoreError(cause.code, message, { cause, outcome: "unknown", details: { count } });
    }
  }

  async #wait(id: string, options: LiveOptions = {}): Promise<unknown> {
    checkArgument("jobs.wait()", "id", id, aString);
    checkOptions("jobs.wait()", options, { signal: aSignal });
    let finished: Finished | null | undefined;
    for await (const { result } of this.#connection.live("$jobs.ending", id, options)) {
      finished = result as typeof finished;
      if (finished !== null) break;
    }
    const { state, result, error } = finished ?? {};
    if (state === "completed" && error === undefined) return result && decodeValue(result);
    const reasons: Partial<Record<JobState, string>> = {
      completed: `completed, but its result was not stored: ${error?.message}`,
      failed: `is a dead letter: ${error?.message}`,
      cancelled: "was cancelled.",
    };
    const reason = state ? reasons[state] : "does not exist, or is past its type's retentionMs.";
    const details = { id, state, error };
    throw new StoreError("OCTOPII_STORE_JOB_FAILED", `Job ${id} ${reason}`, { details });
  }
}
