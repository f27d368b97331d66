import { isDeepStrictEqual } from "node:util";
import { isSameIndex } from "../../../data/machine/catalog.js";
import type { SchemaFinding } from "../../../definition/schema-check.js";
import type { Manifest } from "../../../schema/manifest.js";
import { createHarm, createNote } from "./findings.js";

/** Compares the handlers, settings and retentions of the new code with those of the members. */
export function* checkManifest(
  next: Manifest,
  members: readonly Manifest[],
): Generator<SchemaFinding> {
  for (const part of ["commands", "jobs"] as const) {
    const running = new Set(members.flatMap((member) => [...member[part].keys()]));
    const removed = [...running].filter((name) => !next[part].has(name));
    const message = `The running code may still use these removed ${part}: ${removed.join(", ")}.`;
    if (removed.length > 0) yield createNote("work", message);
  }
  const retentions = members.map(listRetentions);
  for (const [name, limit] of listRetentions(next)) {
    const running = Math.max(...retentions.map((one) => one.get(name) ?? 0));
    const message = `${name} falls from ${running} to ${limit}. Older data is deleted when the rollout ends.`;
    if (limit < running) yield createHarm("expiry", message);
  }
  for (const [name, value] of next.settings)
    if (
      members.some(
        ({ settings }) => settings.has(name) && !isDeepStrictEqual(settings.get(name), value),
      )
    )
      yield createNote("work", `The setting ${name} changes.`);
}

/** Returns the limits beyond which dead letters and the messages of topics are deleted. */
function listRetentions({ jobs, settings }: Manifest): Map<string, number> {
  const limits = new Map<string, number>();
  for (const [name, { policy }] of jobs)
    limits.set(`deadLetterRetentionMs of ${name}`, policy.deadLetterRetentionMs);
  for (const [name, value] of settings)
    for (const key of ["maxAgeMs", "maxBytes"])
      if (typeof Object(value)[key] === "number")
        limits.set(`${key} of ${name}`, Object(value)[key]);
  return limits;
}

/** Says whether the members' code can return after the deploy, and what that would cost. */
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
  return createNote("rollback", ["The deploy can be rolled back.", ...caveats].join(" "));
}

function* listCaveats(next: Manifest, member: Manifest): Generator<string> {
  for (const [name, { input }] of next.jobs)
    if (member.jobs.get(name)?.input !== input)
      yield `New ${name} jobs may then become dead letters.`;
  for (const [name, { ttlMs, indexes }] of member.tables) {
    const table = next.tables.get(name);
    if (table === undefined) continue;
    if (table.ttlMs > ttlMs) yield `The rows of ${name} that it has extended then expire.`;
    for (const index of indexes)
      if (index.isUnique && !table.indexes.some((one) => isSameIndex(one, index)))
        yield `New duplicates then fail the index ${name}.${index.name}.`;
  }
}
