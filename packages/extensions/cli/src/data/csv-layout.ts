import type { Row } from "@octopii/store/admin";
import { stringify } from "csv-stringify/sync";
import { usageError } from "../command/command.js";
import { escapeText } from "../terminal/text.js";
import { isRecord, showValue } from "./json.js";
import { showTime } from "./row-table.js";

const maxFields = 1_000;

/** What CSV cannot say about a cell, as the end of a sentence about its column. */
const losses = {
  text: "has dates, bigints or other values that are written as plain text",
  json: "has nested or binary values, which are written as JSON",
  null: "has nulls, which look like missing fields",
  mixed: "mixes text with other types, which look alike",
  formula: "has text that a spreadsheet may run as a formula",
};

class Column {
  readonly #losses = new Set<keyof typeof losses>();
  #hasText = false;
  #hasOthers = false;

  get isUsed(): boolean {
    return this.#hasText || this.#hasOthers || this.#losses.size > 0;
  }

  add(value: unknown): void {
    if (value === null || value === undefined) return void this.#losses.add("null");
    if (typeof value === "string") this.#hasText = true;
    else this.#hasOthers = true;
    if (this.#hasText && this.#hasOthers) this.#losses.add("mixed");
    if (typeof value === "string" && /^[=+@\t\r-]/.test(value)) this.#losses.add("formula");
    if (typeof value === "bigint" || value instanceof Date) this.#losses.add("text");
    else if (typeof value === "object") this.#losses.add("json");
    else if (typeof value === "number" && !Number.isFinite(value)) this.#losses.add("text");
  }

  describeLosses(name: string): string[] {
    return Array.from(this.#losses, (loss) => `Column ${showValue(name)} ${losses[loss]}.`);
  }
}

/**
 * Formats the rows of one table as CSV (RFC 4180, with LF line ends). The columns are the key, each
 * field of the values that are objects, any other value, and the expiry. Pass every row to
 * {@link add} first, because a later row may have more fields.
 */
export class CsvLayout {
  readonly #key = new Column();
  readonly #fields = new Map<string, Column>();
  readonly #value = new Column();
  readonly #isTerminal: boolean;
  #hasExpiry = false;

  /** @param isTerminal - Whether to escape control characters. */
  constructor(isTerminal: boolean) {
    this.#isTerminal = isTerminal;
  }

  /** @throws {CliError} `INVALID_INPUT` if the rows have too many different fields. */
  add({ key, value, expiresAt }: Row): void {
    this.#key.add(key);
    this.#hasExpiry ||= expiresAt !== undefined;
    if (!isRecord(value)) return this.#value.add(value);
    for (const [name, field] of Object.entries(value)) {
      const column = this.#fields.get(name) ?? new Column();
      this.#fields.set(name, column);
      column.add(field);
    }
    if (this.#fields.size > maxFields)
      throw usageError(
        `The rows have more than ${maxFields} different fields, which is too many for CSV. Export them as JSON Lines`,
      );
  }

  formatHead(): string {
    return this.#format([
      this.#getUnusedName("key"),
      ...this.#fields.keys(),
      ...(this.#value.isUsed ? [this.#getUnusedName("value")] : []),
      ...(this.#hasExpiry ? [this.#getUnusedName("expiresAt")] : []),
    ]);
  }

  formatRow({ key, value, expiresAt }: Row): string {
    const fields = new Map(isRecord(value) ? Object.entries(value) : []);
    return this.#format([
      key,
      ...Array.from(this.#fields.keys(), (name) => fields.get(name)),
      ...(this.#value.isUsed ? [isRecord(value) ? undefined : value] : []),
      ...(this.#hasExpiry ? [expiresAt === undefined ? undefined : showTime(expiresAt)] : []),
    ]);
  }

  /** Returns a sentence for each way in which a column does not preserve its values. */
  describeLosses(): string[] {
    return [
      ...this.#key.describeLosses(this.#getUnusedName("key")),
      ...[...this.#fields].flatMap(([name, column]) => column.describeLosses(name)),
      ...this.#value.describeLosses(this.#getUnusedName("value")),
    ];
  }

  #getUnusedName(name: string): string {
    return this.#fields.has(name) ? this.#getUnusedName(`_${name}`) : name;
  }

  #format(values: readonly unknown[]): string {
    const cells = values
      .map(toCell)
      .map((cell) => (cell && this.#isTerminal ? escapeText(cell) : cell));
    // Quote empty text, as PostgreSQL does, so that it differs from null.
    return stringify([cells], { quoted_match: /^$|\r/ });
  }
}

function toCell(value: unknown): string | null {
  if (value === null || value === undefined) return null;
  if (value instanceof Date) return value.toISOString();
  return typeof value === "object" ? showValue(value) : String(value);
}
