import {
  aFunction,
  anArray,
  aSignal,
  aString,
  checkArgument,
  checkOptions,
  findOptionsError,
  oneOf,
  PendingWork,
  type Rules,
  rule,
  settlesWithin,
} from "@octopii/common";
import type { Clock, Logger, Scheduler, Timer } from "@octopii/interfaces";
import { RuntimeError } from "./errors.ts";
import { closeDeadlineMs, errorPolicies, type RuntimeConfig } from "./options.ts";
import {
  FunctionTask,
  type RuntimeEvent,
  type Task,
  type TaskContext,
  type TaskOptions,
  type TaskOwner,
} from "./task.ts";
import {
  type CloseSummary,
  closeRules,
  type RuntimeCloseOptions,
  type TaskGroup,
  type TaskInfo,
} from "./task-group.ts";
import type { RunOptions, WorkerRuns } from "./worker-runs.ts";
import type { WorkerTask } from "./worker-task.ts";

const spawnRules: Rules<TaskOptions> = {
  name: aString,
  signal: aSignal,
  onError: oneOf(...errorPolicies),
  onClose: oneOf("join", "cancel"),
};
const runRules: Rules<RunOptions> = { transfer: anArray, signal: aSignal };
const aWorkerTask = rule(
  "the result of defineWorkerTask()",
  (value) => typeof (value as WorkerTask<never, never> | null)?.module === "string",
);

/** The dependencies that a runtime gives its groups. */
export interface TaskGroupDependencies {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly config: RuntimeConfig;
  readonly runs: WorkerRuns;
  /** The number of running tasks in all groups. */
  taskCount(): number;
  emit(event: RuntimeEvent): void;
  /** Closes the runtime because a task with the `close-runtime` policy failed. */
  closeFor(error: unknown): void;
  forget(group: DefaultTaskGroup): void;
}

/** The implementation of {@link TaskGroup}. */
export class DefaultTaskGroup implements TaskGroup, TaskOwner {
  readonly name: string;
  readonly clock: Clock;
  readonly scheduler: TaskGroupScheduler;
  readonly #deps: TaskGroupDependencies;
  readonly #tasks = new Set<FunctionTask<unknown>>();
  readonly #endOfRuns = new AbortController();
  /** Counts the tasks and the calls of worker threads. */
  readonly #work = new PendingWork();
  #closing: Promise<CloseSummary> | null = null;
  #isClosed = false;
  isOwnerClosing = false;

  constructor(name: string, deps: TaskGroupDependencies) {
    this.name = name;
    this.#deps = deps;
    this.clock = deps.clock;
    this.scheduler = new TaskGroupScheduler(deps.scheduler);
  }

  get taskCount(): number {
    return this.#tasks.size;
  }

  /** Whether a task is running and has not been cancelled. */
  get hasActiveTask(): boolean {
    for (const task of this.#tasks) if (!task.isCancelled) return true;
    return false;
  }

  spawn<Value>(
    run: (context: TaskContext) => Value | PromiseLike<Value>,
    options: TaskOptions = {},
  ): Task<Value> {
    checkArgument("spawn()", "run", run, aFunction);
    checkOptions("spawn()", options, spawnRules);
    const {
      name = "task",
      signal,
      onError = this.#deps.config.onError,
      onClose = "join",
    } = options;
    this.#admit(name);
    const task = new FunctionTask<Value>(name, onError, onClose, this);
    this.#tasks.add(task);
    this.#work.begin();
    task.start(run, signal);
    return task;
  }

  async run<Input, Output>(
    task: WorkerTask<Input, Output>,
    input: Input,
    options: RunOptions = {},
  ): Promise<Output> {
    checkArgument("run()", "task", task, aWorkerTask);
    checkOptions("run()", options, runRules);
    // A task that gets time to finish may need a worker to do so.
    if (this.#closing !== null && !this.hasActiveTask) throw this.#closedError("failed", task.name);
    this.#work.begin();
    try {
      const given = task as WorkerTask<unknown, unknown>;
      return (await this.#deps.runs.run(given, input, options, this.#endOfRuns.signal)) as Output;
    } finally {
      this.#work.end();
    }
  }

  tasks(): readonly TaskInfo[] {
    return [...this.#tasks].map(({ name, status }) => ({ group: this.name, name, status }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  close(options: RuntimeCloseOptions = {}): Promise<CloseSummary> {
    const invalid = findOptionsError("close()", options, closeRules);
    if (invalid !== null) return Promise.reject(invalid);
    this.#closing ??= this.#close(options.deadlineMs ?? closeDeadlineMs);
    return this.#closing;
  }

  /**
   * Closes the group's owner. Timers keep running until that finishes, even if the group closes
   * first: without them a node could wait indefinitely for an unresponsive peer and keep its log
   * locked. Never rejects.
   */
  async closeOwner(close: () => Promise<unknown>): Promise<void> {
    this.isOwnerClosing = true;
    try {
      await close();
    } catch (error) {
      this.#deps.logger.warn(
        { group: this.name, error },
        "Failed to close the owner of a task group",
      );
    }
    this.isOwnerClosing = false;
    if (this.#isClosed) this.scheduler.close();
  }

  settled(task: FunctionTask<unknown>): void {
    this.#tasks.delete(task);
    this.#work.end();
  }

  failed(task: FunctionTask<unknown>, error: unknown): void {
    const { logger } = this.#deps;
    const { name } = task;
    // Some libraries report an abort with an error of their own, which looks like a failure. The
    // error of a cancelled task is therefore only reported, so `cancel()` never closes the runtime.
    const policy = task.isCancelled && task.policy === "close-runtime" ? "report" : task.policy;
    if (policy === "ignore")
      return logger.debug(
        { task: name, group: this.name, error },
        "Task failed; ignored by policy",
      );
    logger.error({ task: name, group: this.name, error, policy }, "Task failed");
    this.#deps.emit({ type: "taskFailed", task: name, group: this.name, error, policy });
    if (policy === "close-runtime") this.#deps.closeFor(error);
  }

  timedOut({ name, policy }: FunctionTask<unknown>): void {
    if (policy !== "ignore")
      this.#deps.logger.warn({ task: name, group: this.name }, "Task timed out");
  }

  #admit(name: string): void {
    if (this.#closing !== null) throw this.#closedError("failed", name);
    const { maxTasks } = this.#deps.config;
    if (this.#deps.taskCount() < maxTasks) return;
    const message = `Cannot start task "${name}": ${maxTasks} tasks are already running. Raise maxTasks, or find out why they do not finish.`;
    throw new RuntimeError("OCTOPII_RUNTIME_BUSY", message);
  }

  /**
   * Work gets half of the time to finish. It is then cancelled, and gets the other half to stop.
   */
  async #close(deadlineMs: number): Promise<CloseSummary> {
    for (const task of this.#tasks)
      if (task.onClose === "cancel") task.cancel(this.#closedError("unknown", task.name));
    await this.#idleWithin(deadlineMs / 2);
    const cancelled = this.#cancelUnfinished(deadlineMs);
    this.#endOfRuns.abort(this.#closedError("unknown", "run"));
    await this.#idleWithin(deadlineMs / 2);
    const abandoned = [...this.#tasks];
    for (const task of abandoned) this.#abandon(task);
    this.#isClosed = true;
    if (!this.isOwnerClosing) this.scheduler.close();
    this.#deps.forget(this);
    return { cancelled, abandoned: abandoned.map(({ name }) => name) };
  }

  /** Cancels the tasks that were meant to finish, and returns their names. */
  #cancelUnfinished(deadlineMs: number): string[] {
    const unfinished = [...this.#tasks].filter((task) => !task.isCancelled);
    for (const task of unfinished) task.cancel(this.#closedError("unknown", task.name));
    const names = unfinished.map(({ name }) => name);
    if (names.length > 0)
      this.#deps.logger.warn(
        { tasks: names, group: this.name, deadlineMs },
        "Tasks cancelled after half of the close deadline",
      );
    return names;
  }

  #abandon(task: FunctionTask<unknown>): void {
    task.abandon();
    this.#tasks.delete(task);
    this.#deps.logger.warn(
      { task: task.name, group: this.name },
      "Task abandoned after the close deadline",
    );
    this.#deps.emit({ type: "taskAbandoned", task: task.name, group: this.name });
  }

  /**
   * Resolves when the group is idle or `limitMs` has passed. Even with 0, tasks get one turn to
   * stop.
   */
  async #idleWithin(limitMs: number): Promise<void> {
    if (!this.#work.isIdle)
      await settlesWithin(this.#work.waitUntilIdle(), limitMs, this.#deps.scheduler);
  }

  #closedError(outcome: "failed" | "unknown", what: string): RuntimeError {
    return new RuntimeError(
      "OCTOPII_RUNTIME_CLOSED",
      `Cannot run "${what}": task group "${this.name}" is closed.`,
      {
        outcome,
      },
    );
  }
}

const noopTimer: Timer = { cancel: () => undefined };

/**
 * The scheduler of a task group. {@link close} cancels all its timers. `nextTurn` callbacks still
 * run, because a caller may be awaiting their result. As with the base scheduler, a callback that
 * throws crashes the process.
 */
class TaskGroupScheduler implements Scheduler {
  readonly #base: Scheduler;
  readonly #timers = new Set<Timer>();
  /** The total number of `nextTurn` calls. */
  turns = 0;
  #closed = false;

  constructor(base: Scheduler) {
    this.#base = base;
  }

  get isBackground(): boolean | undefined {
    return this.#base.isBackground;
  }

  /** The number of pending timers. */
  get timers(): number {
    return this.#timers.size;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    if (this.#closed) return noopTimer;
    const inner = this.#base.setTimer(delayMs, () => {
      this.#timers.delete(timer);
      callback();
    });
    const timer: Timer = {
      cancel: () => {
        this.#timers.delete(timer);
        inner.cancel();
      },
    };
    this.#timers.add(timer);
    return timer;
  }

  nextTurn(callback: () => void): void {
    this.turns += 1;
    this.#base.nextTurn(callback);
  }

  close(): void {
    this.#closed = true;
    for (const timer of [...this.#timers]) timer.cancel();
  }
}
