import {
  adaptLogger,
  aFunction,
  aString,
  checkArgument,
  checkDependencies,
  checkOptions,
  findOptionsError,
  settlesWithin,
} from "@octopii/common";
import type { Clock, Logger, Scheduler } from "@octopii/interfaces";
import { createDefaultLogger, systemClock, systemScheduler } from "@octopii/system";
import { DefaultTaskGroup, type TaskGroupDependencies } from "./default-task-group.ts";
import { RuntimeError } from "./errors.ts";
import {
  closeDeadlineMs,
  type RuntimeConfig,
  type RuntimeOptions,
  resolveRuntimeOptions,
} from "./options.ts";
import type { RuntimeEvent, Task, TaskContext, TaskOptions } from "./task.ts";
import {
  type CloseSummary,
  closeRules,
  type RuntimeCloseOptions,
  type TaskGroup,
  type TaskInfo,
} from "./task-group.ts";
import { type RunOptions, WorkerRuns } from "./worker-runs.ts";
import type { WorkerTask } from "./worker-task.ts";

/** The objects and callbacks that a runtime uses. */
export interface RuntimeDependencies {
  /** Default: the system clock. */
  readonly clock?: Clock;
  /** Default: the Node.js timers and event loop. */
  readonly scheduler?: Scheduler;
  /** Default: prints warnings and errors to stderr. */
  readonly logger?: Logger;
  /** Called synchronously for every event. Must not throw. */
  readonly onEvent?: (event: RuntimeEvent) => void;
}

/** The current counters of a runtime. */
export interface RuntimeStats {
  /** Running tasks. */
  readonly tasks: number;
  /** Worker calls that are running or queued. */
  readonly runs: number;
  /** Pending timers. */
  readonly timers: number;
  /** The total number of `nextTurn` calls in the groups that are still open. */
  readonly turns: number;
}

/** Options of {@link Runtime.group}. */
export interface GroupOptions {
  /**
   * Closes the group's owner. A closing runtime calls it before it stops the group's tasks. The
   * group's timers keep running until it settles, even past the deadline.
   */
  readonly beforeClose?: () => Promise<unknown>;
}

/**
 * Runs background work: tasks on this thread, which can be joined and cancelled, and functions on
 * worker threads. Several nodes can share one. Tasks spawned directly on the runtime form their own
 * group.
 */
export interface Runtime extends TaskGroup {
  /** Becomes `closing` when `close` is called or a task with the `close-runtime` policy fails. */
  readonly state: "open" | "closing" | "closed";
  /**
   * Creates a task group.
   * @throws {RuntimeError} `CLOSED`.
   */
  group(name: string, options?: GroupOptions): TaskGroup;
  stats(): RuntimeStats;
  /** Resolves when the runtime has closed, for any reason. */
  readonly closed: Promise<CloseSummary>;
}

/**
 * Creates a runtime. It starts no threads and holds no resources until it is given work.
 * @throws {RuntimeError} `INVALID_CONFIGURATION`, listing every invalid option.
 */
export function createRuntime(
  options: RuntimeOptions = {},
  dependencies: RuntimeDependencies = {},
): Runtime {
  checkDependencies("createRuntime()", dependencies, { onEvent: aFunction });
  return new GroupedRuntime(resolveRuntimeOptions(options), dependencies);
}

class GroupedRuntime implements Runtime {
  readonly name = "runtime";
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly #closed = Promise.withResolvers<CloseSummary>();
  readonly closed: Promise<CloseSummary> = this.#closed.promise;
  readonly #deps: TaskGroupDependencies;
  /** The group of the tasks spawned directly on the runtime. */
  readonly #own: DefaultTaskGroup;
  readonly #groups = new Map<DefaultTaskGroup, GroupOptions>();
  #state: Runtime["state"] = "open";

  constructor(config: RuntimeConfig, dependencies: RuntimeDependencies) {
    const { clock = systemClock, scheduler = systemScheduler, onEvent } = dependencies;
    const logger = adaptLogger(dependencies.logger ?? createDefaultLogger());
    const runs = new WorkerRuns(config, (error) => {
      logger.warn({ error }, "Idle worker thread crashed");
      this.#deps.emit({ type: "workersFailed", error });
    });
    this.#deps = {
      config,
      clock,
      scheduler,
      logger,
      runs,
      taskCount: () => this.#sum((group) => group.taskCount),
      emit: (event) => onEvent?.(event),
      closeFor: (error) => void this.#startClosing(error, {}),
      forget: (group) => this.#groups.delete(group),
    };
    this.#own = this.#add(this.name, {});
    this.clock = clock;
    this.scheduler = this.#own.scheduler;
  }

  get state(): Runtime["state"] {
    return this.#state;
  }

  spawn<Value>(
    run: (context: TaskContext) => Value | PromiseLike<Value>,
    options: TaskOptions = {},
  ): Task<Value> {
    this.#expectOpen(options?.name ?? "task");
    return this.#own.spawn(run, options);
  }

  async run<Input, Output>(
    task: WorkerTask<Input, Output>,
    input: Input,
    options: RunOptions = {},
  ): Promise<Output> {
    if (this.#state === "open") return this.#own.run(task, input, options);
    // The caller may be a task of any group, and a group without tasks closes at once. The call
    // therefore joins a group that is still waiting for a task.
    const group = this.#groups.keys().find(({ hasActiveTask }) => hasActiveTask);
    if (group === undefined) throw this.#closedError(task?.name);
    return group.run(task, input, options);
  }

  tasks(): readonly TaskInfo[] {
    return [...this.#groups.keys()].flatMap((group) => group.tasks());
  }

  group(name: string, options: GroupOptions = {}): TaskGroup {
    checkArgument("group()", "name", name, aString);
    checkOptions("group()", options, { beforeClose: aFunction });
    this.#expectOpen(name);
    return this.#add(name, options);
  }

  stats(): RuntimeStats {
    return {
      tasks: this.#sum((group) => group.taskCount),
      runs: this.#deps.runs.pending,
      timers: this.#sum((group) => group.scheduler.timers),
      turns: this.#sum((group) => group.scheduler.turns),
    };
  }

  close(options: RuntimeCloseOptions = {}): Promise<CloseSummary> {
    const invalid = findOptionsError("close()", options, closeRules);
    if (invalid !== null) return Promise.reject(invalid);
    return this.#startClosing(null, options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #startClosing(cause: unknown, options: RuntimeCloseOptions): Promise<CloseSummary> {
    if (this.#state === "open") {
      this.#state = "closing";
      this.#deps.emit({ type: "closing", cause });
      void this.#close(options.deadlineMs ?? closeDeadlineMs).then(this.#closed.resolve);
    }
    return this.closed;
  }

  async #close(deadlineMs: number): Promise<CloseSummary> {
    const { clock, scheduler } = this.#deps;
    const deadline = clock.now() + deadlineMs;
    const leftMs = (): number => Math.max(0, deadline - clock.now());
    const groups = [...this.#groups];
    // A group's owner, such as a node, may need the group's tasks in order to close. Owners
    // therefore go first, but only for half of the time, so that a stuck one leaves time for tasks.
    const owners = Promise.all(
      groups.flatMap(([group, { beforeClose }]) =>
        beforeClose === undefined ? [] : [group.closeOwner(beforeClose)],
      ),
    );
    await settlesWithin(owners, deadlineMs / 2, scheduler);
    const summaries = await Promise.all(
      groups.map(([group]) => group.close({ deadlineMs: leftMs() })),
    );
    await settlesWithin(owners, leftMs(), scheduler);
    await this.#deps.runs
      .close()
      .catch((error: unknown) =>
        this.#deps.logger.warn({ error }, "Failed to stop worker threads"),
      );
    this.#state = "closed";
    this.#deps.emit({ type: "closed" });
    const late = groups.flatMap(([{ name, isOwnerClosing }]) => (isOwnerClosing ? [name] : []));
    return {
      cancelled: summaries.flatMap(({ cancelled }) => cancelled),
      abandoned: [...summaries.flatMap(({ abandoned }) => abandoned), ...late],
    };
  }

  #add(name: string, options: GroupOptions): DefaultTaskGroup {
    const group = new DefaultTaskGroup(name, this.#deps);
    this.#groups.set(group, options);
    return group;
  }

  #sum(count: (group: DefaultTaskGroup) => number): number {
    let sum = 0;
    for (const group of this.#groups.keys()) sum += count(group);
    return sum;
  }

  #expectOpen(what: string): void {
    if (this.#state !== "open") throw this.#closedError(what);
  }

  #closedError(what: string): RuntimeError {
    return new RuntimeError(
      "OCTOPII_RUNTIME_CLOSED",
      `Cannot run "${what}": the runtime is ${this.#state}.`,
    );
  }
}
