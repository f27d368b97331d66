import type { Job, JobSelection, JobState, JobTypeStatus } from "@octopii/store";
import { type Command, Option } from "commander";
import { addClusterOptions, withAdmin } from "../client/cluster-command.ts";
import { runQuery } from "../client/requests.ts";
import { setDefaultAction, toActionWith } from "../command/command.ts";
import type { AdminCall } from "../data/calls.ts";
import { showValue } from "../data/json.ts";
import { failedError, inputError } from "../errors.ts";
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
  octopii jobs                          count the jobs of each type by state
  octopii jobs list --state failed      the dead letters, also those of timers
  octopii jobs list --group acme        the jobs of a group, of all types
  octopii jobs show ID                  the input, the error and its stack
  octopii jobs retry mail               retry all dead letters of a type
  octopii jobs retry mail --state delayed
                                        start its delayed jobs now
  octopii jobs cancel mail              cancel all its unfinished jobs
  octopii jobs delete mail              delete all its dead letters

--json prints one object on each line, with times in milliseconds since 1970.
Changes need the role read-write, and are audited.

Exit codes: 0 success; 1 no such job, wrong state, no quorum, or unknown
outcome; 2 invalid input.`;

const states: readonly JobState[] = [
  "failed",
  "active",
  "waiting",
  "delayed",
  "blocked",
  "completed",
  "cancelled",
];

const unfinishedStates = ["active", "waiting", "delayed", "blocked"] as const;
const finishedStates = ["failed", "completed", "cancelled"] as const;

const changes: readonly Change[] = [
  {
    usage: "retry <id-or-type...>",
    description: "Queue dead letters again, or start delayed jobs now",
    verb: "retried",
    refusal: "is not a failed job, or a delayed one that may start",
    apply: async ({ jobs }, id, options) =>
      (await jobs.retry(id, options)) || jobs.promote(id, options),
    bulk: {
      states: ["failed", "delayed"],
      defaultStates: ["failed"],
      apply: ({ jobs }, type, [state], options) =>
        state === "delayed" ? jobs.promoteAll(type, options) : jobs.retryAll(type, options),
    },
  },
  {
    usage: "cancel <id-or-type...>",
    description: "Cancel unfinished jobs, and abort their handlers",
    verb: "cancelled",
    refusal: "is not an unfinished job",
    apply: ({ jobs }, id, options) => jobs.cancel(id, options),
    bulk: {
      states: unfinishedStates,
      defaultStates: unfinishedStates,
      apply: ({ jobs }, type, selected: (typeof unfinishedStates)[number][], options) =>
        jobs.cancelAll(type, selected, options),
    },
  },
  {
    usage: "delete <id-or-type...>",
    description: "Delete finished jobs, such as dead letters",
    verb: "deleted",
    refusal: "is not a finished job",
    apply: ({ jobs }, id, options) => jobs.delete(id, options),
    bulk: {
      states: finishedStates,
      defaultStates: ["failed"],
      apply: ({ jobs }, type, selected: (typeof finishedStates)[number][], options) =>
        jobs.deleteAll(type, selected, options),
    },
  },
  {
    usage: "pause <type...>",
    description: "Start no more jobs of a type; active ones continue",
    verb: "paused",
    apply: ({ jobs }, name, options) => jobs.pause(name, options),
  },
  {
    usage: "resume <type...>",
    description: "Start the jobs of a paused type again",
    verb: "resumed",
    apply: ({ jobs }, name, options) => jobs.resume(name, options),
  },
];

interface ListOptions {
  readonly state?: JobState;
  readonly group?: string;
  readonly limit: number;
}

export function addJobsCommand(program: Command): void {
  const jobs = addClusterOptions(program.command("jobs")).addHelpText("after", help);
  const showStatus = toActionWith(withAdmin, printStatus);
  jobs
    .command("status")
    .description("Count the jobs of each type by state (the default)")
    .action(showStatus);
  addLimitOption(
    jobs
      .command("list [type]")
      .addOption(new Option("--state <state>", "only jobs in this state").choices(states))
      .option("--group <id>", "only jobs of this group"),
  )
    .description("List jobs by state, starting with the dead letters")
    .action(toActionWith(withAdmin, list));
  jobs
    .command("show <id>")
    .description("Print a job with its input, result and error")
    .action(toActionWith(withAdmin, show));
  for (const change of changes) addChangeCommand(jobs, { ...change, explain: describeState });
  setDefaultAction(jobs, showStatus);
}

async function printStatus(call: AdminCall): Promise<void> {
  const counts = states.map((state) => [state, (type: JobTypeStatus) => type.counts[state]]);
  printList(call, await runQuery((options) => call.client.jobs.status(options), call), {
    type: ({ name }) => escapeText(name),
    ...(Object.fromEntries(counts) as object),
    paused: ({ isPaused, rateLimitedUntil }) => {
      if (isPaused) return "yes";
      return rateLimitedUntil === undefined ? "no" : `until ${showTime(rateLimitedUntil)}`;
    },
  });
}

async function list(call: AdminCall, type: string | undefined, filter: ListOptions): Promise<void> {
  const { jobs } = call.client;
  const all = await runQuery((options) => jobs.status(options), call);
  const types = all.filter(({ name }) => name === (type ?? name));
  if (type !== undefined && types.length === 0)
    throw inputError(
      `The store has no job type ${showValue(type)}. "octopii jobs" lists the types.`,
    );
  const { group } = filter;
  const select = (state: JobState): JobSelection[] =>
    group === undefined
      ? types.filter(({ counts }) => counts[state] > 0).map(({ name }) => ({ name, state }))
      : [{ group, name: type, state }];
  let found: Job[] = [];
  for (const state of filter.state === undefined ? states : [filter.state])
    for (const selected of select(state)) {
      const more = await readPages(filter.limit + 1 - found.length, async (limit, cursor) => {
        const selection = { ...selected, limit, cursor };
        const page = await runQuery((options) => jobs.page(selection, options), call);
        return { items: page.jobs, cursor: page.cursor };
      });
      found = found.concat(more);
    }
  const columns = {
    id: (job: Job) => escapeText(job.id),
    type: (job: Job) => escapeText(job.name),
    state: (job: Job) => job.state,
    attempts: (job: Job) => job.attempts,
    enqueued: (job: Job) => showTime(job.enqueuedAt),
    error: (job: Job) => truncate(escapeText(job.error?.message ?? ""), 80),
  };
  printList(call, found, columns, filter.limit);
}

const getJob = (id: string, call: AdminCall): Promise<Job | undefined> =>
  runQuery((options) => call.client.jobs.get(id, options), call);

async function describeState(id: string, call: AdminCall): Promise<string> {
  const job = await getJob(id, call);
  return job === undefined ? "No job has this ID." : `Its state is ${job.state}.`;
}

async function show(call: AdminCall, id: string): Promise<void> {
  const job = await getJob(id, call);
  if (job !== undefined) return printFields(call, job);
  throw failedError(
    `Job ${showValue(id)} does not exist, or is no longer kept. See "octopii jobs list".`,
  );
}
