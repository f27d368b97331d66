import { checkArgument, checkOptions } from "@octopii/common";
import type { TableDefinition } from "../../definition/define-table.js";
import { StoreError } from "../../definition/errors.js";
import type { ExpiryOptions, Key, Table } from "../../definition/table.js";
import { aTtl } from "../../definition/ttl-rule.js";
import { validate } from "../../definition/validate.js";
import { decodeStored, getExpiry, withoutExpiry } from "../encoding/expiry.js";
import { decodeKey, encodeKey, getPrefixRange } from "../encoding/keys.js";
import { encodeValue } from "../encoding/values.js";
import type { RowAccess } from "./row-access.js";
import { RowIndex } from "./row-index.js";
import { RowRange } from "./row-range.js";
import { writeRow } from "./write-row.js";

/** Converts between the keys and values of one table and rows of bytes. */
export class RowTable<Value, K extends Key>
  extends RowRange<Value, K, K>
  implements Table<Value, K>
{
  readonly #definition: TableDefinition | undefined;

  /**
   * @param definition - Supplies the schema, the default TTL and the names in `by`. Writes update
   *   indexes and expiries even without it, because they use the stored catalog.
   */
  constructor(name: string, access: RowAccess, definition?: TableDefinition) {
    super(name, access, false);
    this.#definition = definition;
  }

  get by(): Record<string, RowIndex<Value, K>> {
    const by = Object.create(null);
    for (const index of this.#definition?.indexes ?? [])
      by[index.name] = new RowIndex(this.table, this.access, index);
    return by;
  }

  get(key: K): Value | undefined {
    const stored = this.access.reader.get(encodeKey(this.table, key), true);
    return this.recordRead(stored, true) ? (decodeStored(stored) as Value) : undefined;
  }

  getExpiry(key: K): number | undefined {
    const stored = this.access.reader.get(encodeKey(this.table, key), true);
    return this.recordRead(stored, false)
      ? getExpiry(stored) - this.access.timeOffsetMs
      : undefined;
  }

  set(key: K, value: Value, options?: ExpiryOptions): void {
    const { table, access } = this;
    if (options !== undefined) checkOptions("set()", options, { ttlMs: aTtl });
    const schema = this.#definition?.schema;
    const row =
      schema === undefined ? value : validate(`Table ${table}`, schema, value, "INVALID_VALUE");
    if (row === undefined) {
      const message = `A value of table ${table} is undefined. Store null, or call delete().`;
      throw new StoreError("OCTOPII_STORE_INVALID_VALUE", message);
    }
    const ttlMs = options?.ttlMs ?? this.#definition?.ttlMs;
    const expiresAt = ttlMs === undefined ? undefined : access.now + Math.ceil(ttlMs);
    const rowKey = encodeKey(table, key);
    writeRow(access, table, rowKey, encodeValue(row, `A value of table ${table}`), expiresAt);
  }

  expire(key: K, ttlMs: number): boolean {
    const { table, access } = this;
    checkArgument("expire()", "ttlMs", ttlMs, aTtl);
    const rowKey = encodeKey(table, key);
    const stored = access.reader.get(rowKey);
    if (!this.recordRead(stored, false)) return false;
    writeRow(access, table, rowKey, withoutExpiry(stored), access.now + Math.ceil(ttlMs));
    return true;
  }

  delete(key: K): boolean {
    const rowKey = encodeKey(this.table, key);
    const stored = this.access.reader.get(rowKey, true);
    const isPresent = this.recordRead(stored, false);
    if (stored !== undefined) writeRow(this.access, this.table, rowKey, undefined);
    return isPresent;
  }

  protected encodePrefix(prefix: unknown): [from: string, to: string] {
    return getPrefixRange(this.table, prefix as Key | undefined);
  }

  protected encodeBound(bound: unknown): string {
    return encodeKey(this.table, bound as Key);
  }

  protected encodeCursor(position: string): K {
    return decodeKey(position) as K;
  }

  protected decodeCursor(cursor: unknown): string {
    return this.encodeBound(cursor);
  }
}
