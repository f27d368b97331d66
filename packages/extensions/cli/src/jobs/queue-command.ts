// The subcommands and output formats that `octopii jobs` and `octopii timers` share.

import type { CallOptions, JobState } from "@octopii/store";
import type { AdminClient } from "@octopii/store/admin";
import { type Command, Option } from "commander";
import { withAdmin } from "../client/cluster-command.ts";
import { runChange, runQuery } from "../client/requests.ts";
import { integerParser } from "../command/argument-parsers.ts";
import { toActionWith } from "../command/command.ts";
import type { AdminCall } from "../data/calls.ts";
import { showValue } from "../data/json.ts";
import { renderColumns } from "../data/row-table.ts";
import { failedError } from "../errors.ts";
import { escapeText, showTime } from "../terminal/text.ts";

/** A subcommand that applies one change to each of its arguments. */
export interface Change {
  /** The name and arguments in commander's syntax, such as `retry <id...>`. */
  readonly usage: string;
  readonly description: string;
  /** The past participle for messages, such as `retried`. Also the field name in JSON output. */
  readonly verb: string;
  /** Why `apply` may return false. Completes "because it …", as in `is not a failed job`. */
  readonly refusal?: string;
  /** Set if an argument may also be a job type, which stands for many jobs. */
  readonly bulk?: BulkChange;
  /** Returns a further sentence for that error message, such as the target's actual state. */
  readonly explain?: (target: string, call: AdminCall) => Promise<string>;
  apply(client: AdminClient, argument: string, options: CallOptions): Promise<unknown>;
}

/** How a change applies to the jobs of a type. */
interface BulkChange {
  /** The choices of `--state`. */
  readonly states: readonly JobState[];
  /** The states that apply without `--state`. */
  readonly defaultStates: readonly JobState[];
  /** Resolves with the number of jobs that it has changed. */
  apply(
    client: AdminClient,
    type: string,
    states: JobState[],
    options: CallOptions,
  ): Promise<number>;
}

const maxPageItems = 1_000;

export const addLimitOption = (list: Command): Command =>
  list.option("--limit <count>", "list at most this many", integerParser(1), 100);

export function addChangeCommand(group: Command, change: Change): void {
  const { usage, description, verb, refusal, bulk, explain, apply } = change;
  const run = async (call: AdminCall, targets: string[], { state }: { state?: JobState }) => {
    const { client, timeoutMs, json, io } = call;
    const types = bulk ? await runQuery((options) => client.jobs.status(options), call) : [];
    const refused: string[] = [];
    for (const target of targets) {
      if (bulk && (state !== undefined || types.some(({ name }) => name === target))) {
        await changeType(call, verb, bulk, target, state);
        continue;
      }
      const shown = showValue(target);
      const result = await runChange((limits) => apply(client, target, limits), {
        what: `${shown} was ${verb}`,
        check: `octopii ${group.name()}`,
        timeoutMs,
      });
      if (result === false) refused.push(target);
      if (json) io.stdout.write(`${showValue({ target, [verb]: result !== false })}\n`);
      else if (result !== false) io.stdout.write(`${shown} was ${verb}.\n`);
    }
    const [first] = refused;
    if (first === undefined) return;
    const detail = explain === undefined ? "" : ` ${await explain(first, call)}`;
    const others = refused.length > 1 ? ` ${refused.length - 1} more were not ${verb}.` : "";
    throw failedError(
      `${showValue(first)} was not ${verb}, because it ${refusal}.${detail}${others} See "octopii ${group.name()} list".`,
    );
  };
  const command = group.command(usage).description(description);
  if (bulk !== undefined) {
    const help = `the jobs of each type in this state; default: ${bulk.defaultStates.join(", ")}`;
    command.addOption(new Option("--state <state>", help).choices(bulk.states));
  }
  command.action(toActionWith(withAdmin, run));
}

async function changeType(
  { client, timeoutMs, json, io }: AdminCall,
  verb: string,
  bulk: BulkChange,
  type: string,
  state: JobState | undefined,
): Promise<void> {
  const states = state === undefined ? [...bulk.defaultStates] : [state];
  const kind = states.length === 1 ? states[0] : "unfinished";
  const count = await runChange((limits) => bulk.apply(client, type, states, limits), {
    what: `all ${kind} jobs of ${showValue(type)} were ${verb}`,
    check: "octopii jobs",
    timeoutMs,
  });
  const [jobs, were] = count === 1 ? ["job", "was"] : ["jobs", "were"];
  if (json) io.stdout.write(`${showValue({ target: type, [verb]: count })}\n`);
  else io.stdout.write(`${count} ${kind} ${jobs} of ${showValue(type)} ${were} ${verb}.\n`);
}

/** Reads pages until it has `count` items, or there are no more. */
export async function readPages<T>(
  count: number,
  readPage: (
    limit: number,
    cursor: string | undefined,
  ) => Promise<{ items: T[]; cursor: string | undefined }>,
): Promise<T[]> {
  const items: T[] = [];
  let cursor: string | undefined;
  while (items.length < count) {
    const page = await readPage(Math.min(count - items.length, maxPageItems), cursor);
    items.push(...page.items);
    if (page.cursor === undefined) break;
    cursor = page.cursor;
  }
  return items;
}

/** Prints the first `limit` items as a table, or as one line of JSON each. */
export function printList<T extends object>(
  { json, io }: AdminCall,
  items: readonly T[],
  columns: Readonly<Record<string, (item: T) => string | number>>,
  limit: number = Infinity,
): void {
  const shown = items.slice(0, limit);
  const toCells = (item: T) => Object.values(columns).map((get) => String(get(item)));
  if (json) io.stdout.write(shown.map(toJsonLine).join(""));
  else io.stdout.write(renderColumns([Object.keys(columns), ...shown.map(toCells)]));
  if (items.length > limit)
    io.stderr.write(`octopii: Only the first ${limit} are shown. Raise --limit for more.\n`);
}

/** Prints a job or a timer, one field per line. Fields named `…At` are formatted as times. */
export function printFields({ json, io }: AdminCall, item: object): void {
  if (json) return void io.stdout.write(toJsonLine(item));
  const { error, ...fields } = item as { error?: object };
  const { message, ...details } = (error ?? {}) as { message?: string };
  for (const [name, value] of listFields({ ...fields, error: message, ...details })) {
    const isStored = ["input", "progress", "result"].includes(name);
    const text = name.endsWith("At") ? showTime(value as number) : String(value);
    const lines = (isStored ? showValue(value, 2) : text).split("\n").map(escapeText);
    io.stdout.write(`${name.padEnd(12)}${lines.join(`\n${" ".repeat(12)}`)}\n`);
  }
}

const listFields = (item: object): [string, unknown][] =>
  Object.entries(item).filter(([, value]) => value !== undefined);

const toJsonLine = (item: object): string => `${showValue(Object.fromEntries(listFields(item)))}\n`;
