import { getErrorMessage } from "@octopii/common";
import { decodeKey, getPrefixRange } from "../../../data/encoding/keys.ts";
import { decodeValue } from "../../../data/encoding/values.ts";
import type { EngineReader } from "../../../data/engine/engine.ts";
import type { StoreDefinition } from "../../../definition/definition.ts";
import type { SchemaFinding } from "../../../definition/schema-check.ts";
import { validate } from "../../../definition/validate.ts";
import { viewRows } from "../../../execution/executor/transaction.ts";
import { readJobInput, type StoredInput } from "../../../features/jobs/job-input.ts";
import { isFinished, JobReader } from "../../../features/jobs/job-rows.ts";
import { inputsTable } from "../../../features/jobs/shared.ts";
import { queuesTable, readInput, type TimerRow } from "../../../features/timers/queue.ts";
import { createHarm, formatCount, Tally } from "./findings.ts";

/**
 * Finds the pending jobs and timers that would become dead letters under a definition.
 * @param rows - The engine of a node, or of a copy.
 */
export function* checkPendingWork(
  definition: StoreDefinition,
  rows: EngineReader,
): Generator<SchemaFinding> {
  // The time and the revision are 0, because all pending work is checked, whenever it is due.
  const view = viewRows(rows);
  const rejected = { job: new Map<string, Tally>(), timer: new Map<string, Tally>() };
  const check = (kind: "job" | "timer", name: string, id: string, read: () => unknown) => {
    try {
      read();
    } catch (error) {
      const tally = rejected[kind].getOrInsert(name, new Tally());
      const isDefined = name in (kind === "job" ? definition.jobs : definition.commands);
      tally.add(() => `${id}: ${isDefined ? getErrorMessage(error) : "It has no handler."}`);
    }
  };
  const jobs = new JobReader(view);
  // No stored job has this release, so the schema checks every input.
  const code = { jobs: definition.jobs, release: { number: -1 } };
  // Every unfinished job has an input. The other inputs belong to timers and dead letters.
  for (const [rowKey, row] of view.reader.range(...getPrefixRange(inputsTable), false)) {
    const id = decodeKey(rowKey) as string;
    const job = jobs.get(id);
    if (job === undefined || isFinished(job) || job.isCancelled) continue;
    const input = decodeValue(row) as StoredInput;
    check("job", job.name, id, () => readJobInput(code, job.name, input));
  }
  for (const [rowKey, row] of view.reader.range(...getPrefixRange(queuesTable), false)) {
    const [, , id] = decodeKey(rowKey) as [string, number, string];
    const { name, key } = decodeValue(row) as TimerRow;
    check("timer", name, key, () => {
      const command = definition.commands[name];
      if (command === undefined) throw new Error(`Unknown command ${name}`);
      if (typeof command !== "function")
        validate(`Command ${name}`, command.input, decodeValue(readInput(view, id)));
    });
  }
  for (const [kind, tallies] of Object.entries(rejected))
    for (const [name, tally] of tallies) {
      const subject = `${formatCount(tally.count, kind)} of ${kind === "job" ? "type" : "command"} ${name}`;
      const message = `${subject} would be dead-lettered. Keep the handler and its input until the queue is empty.`;
      yield createHarm(`${kind}:${name}`, message, tally);
    }
}
