import { getErrorMessage } from "@octopii/common";
import { decodeKey, getPrefixRange } from "../../../data/encoding/keys.js";
import { decodeValue } from "../../../data/encoding/values.js";
import type { StoreDefinition } from "../../../definition/definition.js";
import type { SchemaFinding } from "../../../definition/schema-check.js";
import type { Handlers } from "../../../execution/executor/handlers.js";
import type { ReadTransaction } from "../../../execution/executor/transaction.js";
import { readJobInput, type StoredInput } from "../../../features/jobs/job-input.js";
import { isFinished, JobReader } from "../../../features/jobs/job-rows.js";
import { inputsTable } from "../../../features/jobs/shared.js";
import { queuesTable, readInput, type TimerRow } from "../../../features/timers/queue.js";
import type { Manifest, Manifests } from "../../../schema/manifest.js";
import { createHarm, createNote, formatCount, Tally } from "./findings.js";

/** Finds the jobs and timers that the definition rejects, and the handlers that it removes. */
export function* checkWork(
  view: ReadTransaction,
  { definition, handlers }: { definition: StoreDefinition; handlers: Handlers },
  members: Manifests,
): Generator<SchemaFinding> {
  const rejected = { job: new Map<string, Tally>(), timer: new Map<string, Tally>() };
  const check = (kind: "job" | "timer", name: string, id: string, validate: () => unknown) => {
    try {
      validate();
    } catch (error) {
      const tally = rejected[kind].get(name) ?? new Tally();
      rejected[kind].set(name, tally);
      const isDefined = name in (kind === "job" ? definition.jobs : definition.commands);
      tally.add(() => `${id}: ${isDefined ? getErrorMessage(error) : "It has no handler."}`);
    }
  };
  const jobs = new JobReader(view);
  // Every unfinished job has an input. The other inputs belong to timers and dead letters.
  for (const [rowKey, row] of view.reader.range(...getPrefixRange(inputsTable), false)) {
    const id = decodeKey(rowKey) as string;
    const job = jobs.get(id);
    if (job === undefined || isFinished(job) || job.isCancelled) continue;
    const input = decodeValue(row) as StoredInput;
    check("job", job.name, id, () => readJobInput(definition.jobs, job.name, input));
  }
  for (const [rowKey, row] of view.reader.range(...getPrefixRange(queuesTable), false)) {
    const [, , id] = decodeKey(rowKey) as [string, number, string];
    const { name, key } = decodeValue(row) as TimerRow;
    check("timer", name, key, () => handlers.checkCommand(name, decodeValue(readInput(view, id))));
  }
  for (const [kind, tallies] of Object.entries(rejected))
    for (const [name, tally] of tallies) {
      const subject = `${formatCount(tally.count, kind)} of ${kind === "job" ? "type" : "command"} ${name}`;
      const message = `${subject} would be dead-lettered. Keep the handler and its input until the queue is empty.`;
      yield createHarm("work", message, tally);
    }
  for (const part of ["commands", "jobs"] as const) {
    const running = new Set([...members.values()].flatMap((member) => [...member[part].keys()]));
    const removed = [...running].filter((name) => !(name in definition[part]));
    const message = `The running code may still use these removed ${part}: ${removed.join(", ")}.`;
    if (removed.length > 0) yield createNote("work", message);
  }
}

/** Says whether the members' code can return after the deploy, and which jobs it may not run. */
export function checkRollback(
  { version, jobs }: Manifest,
  members: Manifests,
  isMigrated: boolean,
): SchemaFinding {
  if (isMigrated) {
    const message = `Once the migration starts, code older than version ${version} cannot return. Take a backup first.`;
    return createNote("rollback", message);
  }
  const changed = [...jobs].flatMap(([name, { input }]) =>
    [...members.values()].every((one) => one.jobs.get(name)?.input === input) ? [] : [name],
  );
  const caveat = ` New jobs of these types may then become dead letters: ${changed.join(", ")}.`;
  return createNote(
    "rollback",
    `The deploy can be rolled back.${changed.length > 0 ? caveat : ""}`,
  );
}
