import { isDeepStrictEqual } from "node:util";
import { objectOrEmpty } from "@octopii/common";
import { isSameIndex } from "../../../data/machine/catalog.ts";
import type { SchemaFinding } from "../../../definition/schema-check.ts";
import type { Manifest } from "../../../schema/manifest.ts";
import { createHarm, createNote } from "./findings.ts";

/** Compares the handlers, settings and retentions of the new code with those of the members. */
export function* checkManifest(
  next: Manifest,
  members: readonly Manifest[],
): Generator<SchemaFinding> {
  for (const part of ["commands", "jobs"] as const) {
    const running = new Set(members.flatMap((member) => [...member[part].keys()]));
    const removed = [...running].filter((name) => !next[part].has(name));
    const message = `The running code may still use these removed ${part}: ${removed.join(", ")}.`;
    if (removed.length > 0) yield createNote(`removed:${part}`, message);
  }
  const retentions = members.map(listRetentions);
  for (const [name, limit] of listRetentions(next)) {
    const running = Math.max(...retentions.map((one) => one.get(name) ?? 0));
    const message = `The limit ${name} falls from ${running} to ${limit}. Older data is deleted when the rollout ends.`;
    if (limit < running) yield createHarm(`retention:${name}`, message);
  }
  for (const [name, value] of next.settings)
    if (
      members.some(
        ({ settings }) => settings.has(name) && !isDeepStrictEqual(settings.get(name), value),
      )
    )
      yield createNote(`setting:${name}`, `The setting ${name} changes.`);
}

/** Returns the limits beyond which dead letters and the messages of topics are deleted. */
function listRetentions({ jobs, settings }: Manifest): Map<string, number> {
  const limits = new Map<string, number>();
  for (const [name, { policy }] of jobs)
    limits.set(`${name}.deadLetterRetentionMs`, policy.deadLetterRetentionMs);
  for (const [name, value] of settings)
    for (const key of ["maxAgeMs", "maxBytes"]) {
      const limit = objectOrEmpty(value)[key];
      if (typeof limit === "number") limits.set(`${name}.${key}`, limit);
    }
  return limits;
}

/**
 * Lists the known obstacles to a rollback. It never promises one, because a manifest has neither
 * the schemas nor the handlers of the running code.
 */
export function checkRollback(
  next: Manifest,
  members: readonly Manifest[],
  isMigrated: boolean,
): SchemaFinding {
  if (isMigrated) {
    const message = `Once the migration starts, code older than version ${next.version} cannot return. Take a backup first.`;
    return createNote("rollback", message);
  }
  const caveats = new Set(members.flatMap((member) => [...listCaveats(next, member)]));
  const message =
    "A rollback is untested: the check cannot know whether the running code accepts what the new code will write. Test that with simulateDeploy().";
  return createNote("rollback", [message, ...caveats].join(" "));
}

function* listCaveats(next: Manifest, member: Manifest): Generator<string> {
  for (const [name, { input }] of next.jobs)
    if (member.jobs.get(name)?.input !== input)
      yield `New ${name} jobs may become dead letters after a rollback.`;
  for (const [name, { ttlMs, indexes }] of member.tables) {
    const table = next.tables.get(name);
    if (table === undefined) continue;
    if (table.ttlMs > ttlMs)
      yield `The rows of ${name} that the deploy extends expire after a rollback.`;
    for (const index of indexes)
      if (index.isUnique && !table.indexes.some((one) => isSameIndex(one, index)))
        yield `New duplicates fail the index ${name}.${index.name} after a rollback.`;
  }
}
