import {
  aString,
  checkArgument,
  checkOptions,
  integer,
  type OptionTable,
  OptionValidator,
  objectOrEmpty,
  rule,
  text,
} from "@octopii/common";
import { decodeValue } from "../../data/encoding/values.ts";
import type { ModuleDefinition } from "../../definition/definition.ts";
import { createInputError } from "../../definition/errors.ts";
import { defaultPolicy, jobRules } from "../../definition/job-settings.ts";
import type {
  PendingTimer,
  TimerPage,
  TimerSelection,
  TimerStatus,
} from "../../definition/operations.ts";
import type { TimerRetryOptions } from "../../definition/timers.ts";
import { createUnknownError } from "../../execution/executor/handler-errors.ts";
import type { ReadTransaction, Transaction } from "../../execution/executor/transaction.ts";
import type { Feature, StoreParts } from "../../schema/store-parts.ts";
import type { JobHost } from "../jobs/job-rows.ts";
import {
  cancelTimer,
  countTimers,
  encodePosition,
  findNext,
  findTimer,
  holdsKey,
  isPaused,
  moveTimer,
  pausedTable,
  type QueuedTimer,
  readInput,
  startedQueue,
} from "./queue.ts";
import { TimerRunner } from "./timer-runner.ts";

type Commands = ModuleDefinition["commands"];

const defaultPageTimers = 100;
const maxPageBytes = 1024 * 1024;
/** The status counts rows up to this limit. A stored counter would cost every timer a write. */
const maxCountedTimers = 10_000;
const selectionRules = {
  command: aString,
  dueBefore: rule("milliseconds since the epoch", Number.isFinite),
  limit: integer(1, 1_000),
  cursor: text("the cursor of a page", /^[\w.-]+,-?\d+(\.\d+)?(e\+\d+)?,\w+$/),
};

const optionTable: OptionTable<Required<TimerRetryOptions>> = {
  maxAttempts: [defaultPolicy.maxAttempts, jobRules.maxAttempts],
  retryDelayMs: [defaultPolicy.retryDelayMs, jobRules.retryDelayMs],
};

/** Validates the node option `timers` and applies its defaults. */
export function resolveTimerOptions(options: TimerRetryOptions = {}): Required<TimerRetryOptions> {
  const validator = new OptionValidator();
  const config = validator.resolve(optionTable, options, "timers.");
  validator.throwIfInvalid("store");
  return config;
}

/**
 * The commands and queries behind `AdminClient.timers`, and the leader's timer runner.
 * @param options - Null runs no timers.
 */
export function createTimerFeature(
  parts: StoreParts,
  jobHost: JobHost,
  options: Required<TimerRetryOptions> | null,
): Feature {
  const { commands } = parts.definition;
  let runner: TimerRunner | undefined;
  const change =
    (work: (tx: Transaction, timer: QueuedTimer) => void) => (tx: Transaction, key: string) => {
      const timer = findTimer(tx, key);
      if (timer === undefined) return false;
      validateUnprotected(commands, timer.row.name);
      work(tx, timer);
      return true;
    };
  return {
    lead(signal) {
      if (options !== null) runner = new TimerRunner(parts, jobHost, options, signal);
    },
    drain: () => runner?.stop(),
    commands: {
      "$timers.cancel": change((tx, { row }) => cancelTimer(tx, row.key)),
      "$timers.retry": change((tx, timer) => {
        const { at, ...row } = timer.row;
        if (timer.queue !== startedQueue)
          moveTimer(tx, timer, { dueAt: Math.min(timer.dueAt, tx.now), row });
      }),
      "$timers.pause"(tx, command: string) {
        checkArgument("timers.pause()", "command", command, aString);
        if (!(command in commands)) throw createUnknownError("command", command);
        validateUnprotected(commands, command);
        tx.table(pausedTable).set(command, true);
      },
      "$timers.resume"(tx, command: string) {
        checkArgument("timers.resume()", "command", command, aString);
        // A deploy may have removed a paused command.
        if (!tx.table(pausedTable).delete(command) && !(command in commands))
          throw createUnknownError("command", command);
      },
    },
    queries: {
      "$timers.status": (view) => readStatus(view, commands),
      "$timers.page": listTimers,
      "$timers.get"(view, key: string) {
        const queued = findTimer(view, key);
        return queued && describeTimer(view, queued).timer;
      },
    },
  };
}

const isProtected = (commands: Commands, name: string): boolean =>
  objectOrEmpty(commands[name]).protectsTimers === true;

function validateUnprotected(commands: Commands, name: string): void {
  if (!isProtected(commands, name)) return;
  throw createInputError(
    `The timers of ${name} are protected, because its module would stop working without them. Use the module's own commands instead.`,
  );
}

function readStatus(view: ReadTransaction, commands: Commands): TimerStatus[] {
  const dueTimes = new Map<string, number>();
  for (let queued = findNext(view, [startedQueue]); queued; queued = findNext(view, [queued.queue]))
    dueTimes.set(queued.queue, getDueTime(view, queued));
  const names = new Set([...dueTimes.keys(), ...view.table(pausedTable).keys()]);
  return [...names].sort().map((command) => {
    const nextDueAt = dueTimes.get(command);
    return {
      command,
      isPaused: isPaused(view, command),
      isProtected: isProtected(commands, command),
      pending: countTimers(view, command, maxCountedTimers),
      ...(nextDueAt !== undefined && { nextDueAt }),
    };
  });
}

function listTimers(view: ReadTransaction, selection: TimerSelection = {}): TimerPage {
  checkOptions("timers.page()", selection, selectionRules, "selection");
  const { command, dueBefore = Infinity, limit = defaultPageTimers, cursor } = selection;
  const timers: PendingTimer[] = [];
  const start = cursor?.split(",").map((part, index) => (index === 1 ? Number(part) : part));
  let last: QueuedTimer | undefined;
  let bytes = 0;
  for (let queued = findNext(view, start ?? [startedQueue], command); queued !== undefined;) {
    const isPastEnd = queued.dueAt - view.timeOffsetMs >= dueBefore;
    if (!isPastEnd && getDueTime(view, queued) < dueBefore) {
      const found = describeTimer(view, queued);
      bytes += found.bytes;
      if (last !== undefined && (timers.length === limit || bytes > maxPageBytes))
        return { timers, cursor: encodePosition(last).join(",") };
      timers.push(found.timer);
      last = queued;
    }
    queued = findNext(view, isPastEnd ? [queued.queue] : encodePosition(queued), command);
  }
  return { timers, cursor: undefined };
}

/**
 * Returns the due time in store time. After the time is set back, a timer with a date is requeued
 * only once its old position is due, so its date may be later than its position.
 */
const getDueTime = (view: ReadTransaction, { dueAt, row }: QueuedTimer): number =>
  Math.max(dueAt - view.timeOffsetMs, row.at ?? -Infinity);

function describeTimer(
  view: ReadTransaction,
  queued: QueuedTimer,
): { timer: PendingTimer; bytes: number } {
  const { name, key, attempts } = queued.row;
  const input = readInput(view, queued.id);
  const timer = {
    ...(holdsKey(view, queued) && { key }),
    command: name,
    input: decodeValue(input),
    dueAt: getDueTime(view, queued),
    attempts,
  };
  return { timer, bytes: input.length + key.length };
}
