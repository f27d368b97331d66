import type { Change } from "@octopii/store";
import type { LoggedChange } from "@octopii/store/admin";
import type { Command } from "commander";
import { integerParser } from "../command/argument-parsers.ts";
import type { Invocation } from "../command/command.ts";
import { runUntilInterrupted } from "../command/interruption.ts";
import { writeAndDrain } from "../terminal/output.ts";
import { showTime } from "../terminal/text.ts";
import { type AdminCall, describeStore, validateTables } from "./calls.ts";
import { showKey, showValue } from "./json.ts";
import { parsePrefix } from "./read.ts";

/** The options of `octopii data watch` and `octopii kv watch`. */
export interface WatchOptions {
  readonly prefix?: string;
  readonly afterRevision?: number;
  readonly after?: string;
  readonly count?: number;
}

/** Adds the options that resume and end a watch. */
export const addWatchOptions = (command: Command): Command =>
  command
    .option("--after-revision <revision>", "start after this revision", integerParser(0))
    .option("--after <position>", "resume after the change that was printed with this position")
    .option("--count <count>", "exit after this many changes", integerParser(1));

/** Prints changes until `count` is reached, the reader closes the pipe, or a signal arrives. */
export async function watchTable(
  call: AdminCall,
  table: string,
  options: WatchOptions,
): Promise<void> {
  const store = await describeStore(call);
  validateTables([table], store);
  const range = options.prefix !== undefined && { prefix: parsePrefix(options.prefix) };
  await runUntilInterrupted((signal) =>
    printChanges(
      call,
      options,
      store.revision,
      (start) => call.client.watch(table, { ...range, ...start, signal }),
      formatChange,
    ),
  );
}

/**
 * Starts a watch at the position that the options select, and prints a line for each change.
 * @param revision - The store's current revision, which is the default position.
 */
export async function printChanges<Event>(
  { io, json }: Invocation,
  { afterRevision, after, count }: WatchOptions,
  revision: number,
  watch: (start: { afterRevision: number; after: string | undefined }) => AsyncIterable<Event>,
  format: (event: Event, json: boolean) => string,
): Promise<void> {
  const start = afterRevision ?? revision;
  const events = watch({ afterRevision: start, after });
  if (!json) io.stderr.write(`Watching after ${after ?? `revision ${start}`}.\n`);
  let printed = 0;
  for await (const event of events)
    if (!(await writeAndDrain(io.stdout, `${format(event, json)}\n`)) || ++printed === count)
      return;
}

/** Returns the line of `watch` or `history` for a change. Only the latter knows its time. */
export function formatChange(change: Change | LoggedChange, json: boolean): string {
  const { key, value } = change;
  const [moment, label] =
    "position" in change
      ? [{ position: change.position, modRevision: change.modRevision }, change.position]
      : [
          { revision: change.revision, time: change.time },
          `${change.revision} ${showTime(change.time)}`,
        ];
  if (json)
    return showValue({ ...moment, key, ...(value === undefined ? { deleted: true } : { value }) });
  const what =
    value === undefined ? `delete ${showKey(key)}` : `set ${showKey(key)} ${showValue(value)}`;
  return `${label} ${what}`;
}
