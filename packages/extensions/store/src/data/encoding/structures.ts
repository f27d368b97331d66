import { createStoredCodec } from "@octopii/core/internal";
import type { CborCodec } from "@octopii/rpc";
import { withoutExpiry } from "./expiry.ts";
import { decodeKey, encodeKey, getTableName } from "./keys.ts";
import { decodeValue, encodeValue, valueLimits } from "./values.ts";

// A structure is the list of a row's top-level field names. A row refers to it by its ID, instead
// of repeating the names. Each is a row of `$structures`, keyed by the table and the ID. It is
// written in the transaction that first uses it, and never changed or deleted. Nested objects keep
// their keys, because those are often data, such as user names.

export const structuresTable = "$structures";
const structuresPrefix = `${structuresTable}\0`;

/** Returns the table whose structure a row holds, or null if it is another kind of row. */
export const getStructureOwner = (rowKey: string): string | null =>
  rowKey.startsWith(structuresPrefix) ? String((decodeKey(rowKey) as unknown[])[0]) : null;

/** Limits for one table. Rows with other fields are stored with their names. */
const maxStructures = 64;
const maxStructureChars = 512;
/**
 * Fields become a structure once this many different rows have had them. The keys of a row that is
 * itself a dictionary rarely recur, so they seldom use up the IDs or outlive their rows.
 */
const minRows = 4;
const maxCandidates = 256;

type Fields = readonly string[];
type RowReader = { get(key: string): Uint8Array | undefined };

/** The part of a transaction that encodes rows. */
interface StructureWriter {
  /** How many bytes the transaction may write in all. */
  readonly maxBytes: number;
  readonly reader: RowReader;
  write(key: string, value: Uint8Array): void;
}

/** An immutable list of one table's structures, which encodes and decodes its rows. */
export class Structures {
  /** The key of the row that would hold the next structure. */
  readonly nextKey: string;
  readonly #table: string;
  readonly #list: readonly Fields[];
  readonly #isTrusted: boolean;
  #codec: CborCodec<unknown> | undefined;
  #opaqueCodec: CborCodec<unknown> | undefined;
  /** The keys of the rows that had fields without a structure, by those fields. */
  #candidates = new Map<string, Set<string>>();
  /** The last result of {@link append}. */
  #next: { readonly row: Uint8Array; readonly structures: Structures } | undefined;
  /** What the running `encode` has found. */
  #savedChars = 0;
  #unknown: Fields | undefined;

  /**
   * A node validates the CBOR of a row when it arrives in a call or a snapshot, because reads are
   * far more frequent.
   * @param isTrusted - Whether the rows are a running node's own, so that they need no check.
   */
  constructor(table: string, isTrusted: boolean, list: readonly Fields[] = []) {
    this.nextKey = encodeKey(structuresTable, [table, list.length]);
    this.#table = table;
    this.#list = list;
    this.#isTrusted = isTrusted;
  }

  /** Returns the list with one more structure, given the value of the row at {@link nextKey}. */
  append(row: Uint8Array): Structures {
    if (this.#next === undefined || Buffer.compare(this.#next.row, row) !== 0) {
      const list = [...this.#list, decodeValue(row) as Fields];
      const structures = new Structures(this.#table, this.#isTrusted, list);
      structures.#candidates = this.#candidates;
      this.#next = { row: new Uint8Array(row), structures };
    }
    return this.#next.structures;
  }

  /** Decodes the value of a row. The result shares no memory with `stored`. */
  decode(stored: Uint8Array): unknown {
    return this.#getCodec().decode(withoutExpiry(stored));
  }

  /**
   * Like {@link decode}, but leaves each Temporal value as its text. An index, an expiry and a
   * watch must also work for a row whose time zone this node does not know.
   */
  decodeOpaque(stored: Uint8Array): unknown {
    this.#opaqueCodec ??= this.#createCodec(true);
    return this.#opaqueCodec.decode(withoutExpiry(stored));
  }

  /** @throws unless a trusted list may decode the value of the row. */
  validate(stored: Uint8Array): void {
    this.#getCodec().validate(withoutExpiry(stored));
  }

  /**
   * Converts the value of a row to standard CBOR, for a receiver without the structures. It never
   * throws, because a watch calls it while an entry is applied, where an error halts the node.
   */
  expand(stored: Uint8Array): Uint8Array {
    let value = withoutExpiry(stored);
    try {
      if (this.#list.length > 0) value = encodeValue(this.decodeOpaque(stored));
    } catch {
      // The row is invalid. The receiver validates the unchanged bytes, and reports the error.
    }
    // A view would keep a log entry or the encoder's buffer in memory.
    return new Uint8Array(value);
  }

  /**
   * Encodes the value of a row, and writes a new structure if one is due.
   * @throws {StoreError} `INVALID_VALUE`, or as `tx.write`.
   */
  encode(tx: StructureWriter, rowKey: string, value: unknown): Uint8Array {
    const subject = `A value of table ${this.#table}`;
    if (this.#table[0] === "$") return encodeValue(value, subject);
    this.#savedChars = 0;
    this.#unknown = undefined;
    const encoded = encodeValue(value, subject, this.#getCodec());
    // A row near a limit keeps its names, so that every row that fits can also be returned. Names
    // count as items too, and each item takes at least one byte.
    if (encoded.length + this.#savedChars > Math.min(tx.maxBytes, valueLimits.maxItems) / 2)
      return this.#savedChars === 0 ? encoded : encodeValue(value, subject);
    const fields = this.#unknown;
    if (fields === undefined || !this.#isDue(fields, rowKey)) return encoded;
    // A getter of the value may have written a row, and with it a structure.
    if (tx.reader.get(this.nextKey) !== undefined) return encoded;
    const row = encodeValue(fields);
    tx.write(this.nextKey, row);
    return this.append(row).encode(tx, rowKey, value);
  }

  #getCodec(): CborCodec<unknown> {
    this.#codec ??= this.#createCodec(false);
    return this.#codec;
  }

  #createCodec(opaqueTemporal: boolean): CborCodec<unknown> {
    return createStoredCodec({
      ...valueLimits,
      opaqueTemporal,
      trusted: this.#isTrusted,
      structures: { list: this.#list, select: (fields) => this.#select(fields) },
    });
  }

  #select(fields: Fields): number {
    let chars = 0;
    for (const field of fields) chars += field.length;
    if (chars === 0 || chars > maxStructureChars) return -1;
    const id = this.#list.findIndex(
      (one) => one.length === fields.length && one.every((field, at) => field === fields[at]),
    );
    if (id >= 0) this.#savedChars = chars;
    else if (this.#list.length < maxStructures) this.#unknown = fields;
    return id;
  }

  /** Counts a row that has these fields, and returns whether they should become a structure. */
  #isDue(fields: Fields, rowKey: string): boolean {
    if (!fields.every((field) => /^[a-z_$][\w$]*$/i.test(field))) return false;
    // Removing a field must not make a row larger, because a full store would refuse the write.
    if (this.#list.some((one) => fields.every((field) => one.includes(field)))) return true;
    const name = fields.join();
    if (this.#candidates.size >= maxCandidates) this.#candidates.clear();
    const rowKeys = this.#candidates.getOrInsertComputed(name, () => new Set());
    return rowKeys.size >= minRows || rowKeys.add(rowKey).size >= minRows;
  }
}

/** The empty list of each table that a reader has read. It links to the longer ones. */
const emptyLists = new WeakMap<RowReader, Map<string, Structures>>();

/** Reads the structures of a table. While they are unchanged, it returns the same object. */
export function readStructures(reader: RowReader, table: string, isTrusted = false): Structures {
  const lists = emptyLists.get(reader) ?? new Map<string, Structures>();
  const name = `${table}/${isTrusted}`;
  let structures = lists.get(name) ?? new Structures(table, isTrusted);
  emptyLists.set(reader, lists.set(name, structures));
  for (;;) {
    const row = table[0] === "$" ? undefined : reader.get(structures.nextKey);
    if (row === undefined) return structures;
    structures = structures.append(row);
  }
}

/**
 * Passes on the rows of a snapshot, which may come from a backup, and validates those of the
 * application. The structures sort before them.
 */
export async function* validateRows(
  batches: AsyncIterable<[string, Uint8Array][]>,
  onInvalid: () => void,
): AsyncGenerator<[string, Uint8Array][], void, void> {
  const lists = new Map<string, Structures>();
  for await (const batch of batches) {
    for (const [rowKey, stored] of batch) {
      const owner = getStructureOwner(rowKey);
      if (owner === null && rowKey[0] === "$") continue;
      const table = owner ?? getTableName(rowKey);
      const structures = lists.get(table) ?? new Structures(table, false);
      try {
        if (owner === null) structures.validate(stored);
        lists.set(table, owner === null ? structures : structures.append(stored));
      } catch {
        onInvalid();
      }
    }
    yield batch;
  }
}
