import type { PendingTimer } from "@octopii/store/admin";
import type { Command } from "commander";
import { addClusterOptions, withAdmin } from "../client/cluster-command.ts";
import { runQuery } from "../client/requests.ts";
import { integerParser } from "../command/argument-parsers.ts";
import { setDefaultAction, toActionWith } from "../command/command.ts";
import type { AdminCall } from "../data/calls.ts";
import { showValue } from "../data/json.ts";
import { failedError } from "../errors.ts";
import { escapeText, showTime, truncate } from "../terminal/text.ts";
import {
  addChangeCommand,
  addLimitOption,
  type Change,
  printFields,
  printList,
  readPages,
} from "./queue-command.ts";

const help = `
Examples:
  octopii timers                        count the timers of each command
  octopii timers list expireOrder --within 3600
  octopii timers retry order-42         run it now
  octopii timers pause expireOrder

A timer that has failed permanently is a job: see "octopii jobs list --state
failed". The timers behind leases, locks, topics and cron are protected and
cannot be changed. To hold back a cron job, pause its command or job type; the
runs accumulate until you resume it.

--json prints one object on each line, with times in milliseconds since 1970.
Changes need the role admin, and are audited.

Exit codes: 0 success; 1 no such timer, no quorum, or unknown outcome; 2 invalid
input.`;

/** The store stops counting a command's timers at this number, so it is shown as "10000+". */
const maxCountedTimers = 10_000;

const changes: readonly Change[] = [
  {
    usage: "retry <key...>",
    description: "Make pending timers due now",
    verb: "retried",
    refusal: "is not a pending timer",
    apply: ({ timers }, key, options) => timers.retry(key, options),
  },
  {
    usage: "cancel <key...>",
    description: "Delete pending timers",
    verb: "cancelled",
    refusal: "is not a pending timer",
    apply: ({ timers }, key, options) => timers.cancel(key, options),
  },
  {
    usage: "pause <command...>",
    description: "Keep the timers of a command from firing",
    verb: "paused",
    apply: ({ timers }, command, options) => timers.pause(command, options),
  },
  {
    usage: "resume <command...>",
    description: "Fire them again, starting with the overdue ones",
    verb: "resumed",
    apply: ({ timers }, command, options) => timers.resume(command, options),
  },
];

interface ListOptions {
  readonly within?: number;
  readonly limit: number;
}

export function addTimersCommand(program: Command): void {
  const timers = addClusterOptions(program.command("timers")).addHelpText("after", help);
  const showStatus = toActionWith(withAdmin, printStatus);
  timers
    .command("status")
    .description("Count the timers of each command (the default)")
    .action(showStatus);
  addLimitOption(
    timers
      .command("list [command]")
      .option(
        "--within <seconds>",
        "only those due within this time (0: overdue)",
        integerParser(0),
      ),
  )
    .description("List pending timers by command and due time")
    .action(toActionWith(withAdmin, list));
  timers
    .command("show <key>")
    .description("Print a timer with its input")
    .action(toActionWith(withAdmin, show));
  for (const change of changes) addChangeCommand(timers, change);
  setDefaultAction(timers, showStatus);
}

async function printStatus(call: AdminCall): Promise<void> {
  printList(call, await runQuery((options) => call.client.timers.status(options), call), {
    command: ({ command }) => escapeText(command),
    pending: ({ pending }) => (pending < maxCountedTimers ? pending : `${pending}+`),
    next: ({ nextDueAt }) => (nextDueAt === undefined ? "" : showTime(nextDueAt)),
    state: (one) => (one.isPaused ? "paused" : one.isProtected ? "protected" : "active"),
  });
}

async function list(
  call: AdminCall,
  command: string | undefined,
  filter: ListOptions,
): Promise<void> {
  const dueBefore = filter.within === undefined ? undefined : Date.now() + filter.within * 1_000;
  const found = await readPages(filter.limit + 1, async (limit, cursor) => {
    const selection = { command, dueBefore, limit, cursor };
    const page = await runQuery((options) => call.client.timers.page(selection, options), call);
    return { items: page.timers, cursor: page.cursor };
  });
  const columns = {
    key: (timer: PendingTimer) => escapeText(timer.key ?? "(retried dead letter)"),
    command: (timer: PendingTimer) => escapeText(timer.command),
    due: (timer: PendingTimer) => showTime(timer.dueAt),
    attempts: (timer: PendingTimer) => timer.attempts,
    input: ({ input }: PendingTimer) => (input === undefined ? "" : truncate(showValue(input), 60)),
  };
  printList(call, found, columns, filter.limit);
}

async function show(call: AdminCall, key: string): Promise<void> {
  const timer = await runQuery((options) => call.client.timers.get(key, options), call);
  if (timer !== undefined) return printFields(call, timer);
  throw failedError(
    `No pending timer has the key ${showValue(key)}. If it failed, see "octopii jobs list --state failed".`,
  );
}
