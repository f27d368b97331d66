import type { Envelope } from "../../../../packages/core/src/protocol/envelope.ts";
import { FileCatalog } from "../../../../packages/core/src/replication/file-catalog.ts";
import type { Write } from "../../../../packages/extensions/store/src/data/encoding/rows.ts";
import { decodeEntry } from "../../../../packages/extensions/store/src/data/machine/entry.ts";
import type { EngineReader } from "../../../../packages/extensions/store/src/index.ts";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";

/** These system tables have only copies of results and of deleted rows. */
const copies = /^\$(?:requests|history|idempotency)/;
/** These repeat the key of a row or a timer, so the index has no entries for them. */
const pointers = /^\$(?:expiries|timers)\0/;

function findRefs({ key, value }: Write): Set<string> {
  if (value === undefined || copies.test(key)) return new Set();
  return new Set(
    `${key} ${Buffer.from(value).toString("latin1")}`.match(/octopii-file-[\da-f]{64}/g),
  );
}

/** Returns the references in all rows, without using the store's index. */
export const listRefs = (rows: EngineReader): Set<string> =>
  new Set(
    Iterator.from(rows.range("", "\xff", false)).flatMap(([key, value]) =>
      findRefs({ key, value }),
    ),
  );

/**
 * Replays the log. After each transaction and each file entry, every reference must have a file,
 * and the index one entry for each pair of a reference and a row. A backup or a recovery restores a
 * prefix of the log, which may end within an entry, so this covers every moment that they can give.
 * @param log - The commands, by index.
 */
export function checkLog(log: ReadonlyMap<number, Envelope>): void {
  const catalog = new FileCatalog();
  const rows = new Map<string, Set<string>>();
  const entries = new Set<string>();
  const check = (index: number): void => {
    let pairs = 0;
    for (const [key, refs] of rows) {
      if (!pointers.test(key)) pairs += refs.size;
      const dangling = refs.values().find((ref) => catalog.find(ref) === undefined);
      if (dangling === undefined) continue;
      const message = `in entry ${index}, ${dangling} in the row ${JSON.stringify(key)} has no file`;
      throw new OracleViolation("store uploads: dangling", message);
    }
    if (pairs === entries.size) return;
    const message = `in entry ${index}, the index has ${entries.size} entries for ${pairs} references`;
    throw new OracleViolation("store uploads: index", message);
  };
  const write = (one: Write): void => {
    const refs = findRefs(one);
    if (refs.size > 0) rows.set(one.key, refs);
    else rows.delete(one.key);
    if (one.key.startsWith("$refs\0")) entries[one.value ? "add" : "delete"](one.key);
  };
  let headId = "";
  for (const [index, envelope] of [...log].sort(([a], [b]) => a - b)) {
    if (envelope.kind === "file") {
      const isApplied = catalog.apply(index, envelope.entry) !== null;
      if (isApplied && envelope.entry.type === "delete") sometimes("store uploads: deleted");
      check(index);
    }
    const entry = envelope.kind === "plain" ? decodeEntry(envelope.command) : null;
    if (entry?.predecessor !== headId) continue;
    headId = entry.id;
    for (const { writes } of entry.transactions) {
      for (const one of writes) write(one);
      check(index);
    }
  }
}
