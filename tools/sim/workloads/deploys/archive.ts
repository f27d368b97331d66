// The table `archive` makes the pass that brings rows to a migration's `from` take several entries,
// so that a node can crash in the middle of it.
import {
  type EngineReader,
  type Table,
  table,
} from "../../../../packages/extensions/store/src/index.ts";
import { readSchema } from "../../../../packages/extensions/store/src/schema/stored-schema.ts";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import { readRows } from "../../../../packages/testkit/simulator/src/store/stored-rows.ts";
import type { SeededRandom } from "../../../../packages/testkit/testing/src/index.ts";
import type { Build } from "./generate-deploys.ts";
import { createDefaultsSchema, type Fields } from "./schemas.ts";

/** A transaction of a pass ends at a quarter of this, so the archive needs three. */
export const maxEntryBytes = 32 * 1024;
const rowCount = 20;
const padding = "x".repeat(1_000);

export type ArchiveRow = {
  /** The versions whose `rows` have converted it. */
  readonly converted: number[];
  readonly padding: string;
  /** A default that no deployed release has. Each converter needs it, and removes it. */
  readonly stamp?: string;
};

const listConversions = ({ migrations }: Build): number[] =>
  migrations.flatMap(({ kind }, at) => (kind === "rows" ? [at + 2] : []));

export function fillArchive(archive: Table<ArchiveRow, number>, build: Build): void {
  if (archive.get(0) !== undefined) return;
  const converted = listConversions(build);
  for (let key = 0; key < rowCount; key++) archive.set(key, { converted, padding });
}

export const oldArchive = table<Fields, number>(createDefaultsSchema({ stamp: "default" }));

export function convertArchiveRow({ stamp, ...row }: ArchiveRow, version: number): ArchiveRow {
  if (stamp === undefined) throw new Error("A row of the archive lacks the default of from.");
  return { ...row, converted: [...row.converted, version] };
}

/** Checks that each row was converted once, and crashes nodes while the rows are half written. */
export class ArchiveChecker {
  readonly #random: SeededRandom;
  #crashesLeft: number;
  /** The unfinished pass after the last entry, and the term of that entry. */
  #last: { readonly pass: string | null; readonly term: number } = { pass: null, term: 0 };

  constructor(random: SeededRandom, mayCrash: boolean) {
    this.#random = random;
    this.#crashesLeft = mayCrash ? 3 : 0;
  }

  /** Call it after each entry on each replica. */
  maybeCrash(rows: EngineReader, crash: () => void): void {
    const pass = this.#crashesLeft > 0 ? findUnfinishedPass(rows) : null;
    if (pass === null || !this.#random.chance(1, 3)) return;
    this.#crashesLeft--;
    sometimes(`deploy: crash while ${pass}`);
    crash();
  }

  /**
   * Call it once for each entry.
   * @param writer - The code of the leader that wrote the entry.
   * @throws {OracleViolation} `migration`.
   */
  check(rows: EngineReader, writer: Build, term: number): void {
    const pass = findUnfinishedPass(rows);
    if (this.#last.pass !== null && term !== this.#last.term)
      sometimes(`deploy: failover while ${this.#last.pass}`);
    this.#last = { pass, term };
    const schema = readSchema(rows);
    if (schema?.version !== writer.version || schema.cursor !== undefined) return;
    const expected = String(listConversions(writer));
    for (const [key, { converted }] of readRows<ArchiveRow>(rows, "archive"))
      if (String(converted) !== expected)
        throw new OracleViolation(
          "migration",
          `row ${key} of the archive was converted to [${converted}], instead of [${expected}]`,
        );
  }
}

function findUnfinishedPass(rows: EngineReader): "preparing rows" | "converting rows" | null {
  const archive = readRows<ArchiveRow>(rows, "archive");
  const [first, last] = [archive.get(0), archive.get(rowCount - 1)];
  if (first?.converted.length !== last?.converted.length) return "converting rows";
  return first?.stamp === last?.stamp ? null : "preparing rows";
}
