import type { EngineReader } from "@octopii/store";
import { decodeRow } from "@octopii/store/admin";
import { formatValue } from "../linearizability/format-value.ts";
import { describeDifference } from "../oracles/describe-difference.ts";
import { hashBytes } from "../oracles/entry-hash.ts";

const maxValueLength = 120;

/** Formats the rows of one node, one per line, to compare them and to show what differs. */
export class StoreReplica {
  readonly #engine: EngineReader;
  /** The line of each row, reused while the row keeps its value. */
  readonly #lines = new Map<string, { readonly bytes: Uint8Array; readonly line: string }>();
  #previous = "";
  #current = "";

  constructor(engine: EngineReader) {
    this.#engine = engine;
  }

  digest(): string {
    const lines: string[] = [];
    for (const [key, bytes] of this.#engine.range("", "\xff", false)) {
      // Each node writes this row when it takes a snapshot or a checkpoint.
      if (key.startsWith("$head\0")) continue;
      let cached = this.#lines.get(key);
      if (cached === undefined || Buffer.compare(cached.bytes, bytes) !== 0) {
        cached = { bytes, line: formatRow(this.#engine, key, bytes) };
        this.#lines.set(key, cached);
      }
      lines.push(cached.line);
    }
    this.#previous = this.#current;
    this.#current = lines.join("\n");
    return this.#current;
  }

  /** Lists the application's rows that changed between the last two digests. */
  describeLastChange(): string {
    const withoutSystemRows = (rows: string): string => rows.replace(/^\$.*$/gm, "");
    return describeDifference(withoutSystemRows(this.#previous), withoutSystemRows(this.#current));
  }
}

function formatRow(engine: EngineReader, rowKey: string, bytes: Uint8Array): string {
  if (rowKey.startsWith("$")) return `${JSON.stringify(rowKey).slice(1, -1)} #${hashBytes(bytes)}`;
  const { table, key, value } = decodeRow(engine, rowKey, bytes);
  const text = formatValue(value);
  const shown =
    text.length > maxValueLength ? `${text.slice(0, maxValueLength)}… #${hashBytes(bytes)}` : text;
  return `${table}[${formatValue(key)}] = ${shown}`;
}
