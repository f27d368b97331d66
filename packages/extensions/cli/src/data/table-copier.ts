import type { FileHandle } from "node:fs/promises";
import { createStoredCodec } from "@octopii/core/internal";
import { isStoreError } from "@octopii/store";
import type { ChangePosition, Row, RowChangePage, StoreDescription } from "@octopii/store/admin";
import { runQuery } from "../client/requests.ts";
import { failedError } from "../errors.ts";
import { type AdminCall, describeStore, type TableRow } from "./calls.ts";
import { showValue } from "./json.ts";

/** Bounds the memory for the keys of the rows that change during a copy. */
const maxChangedKeyBytes = 128 * 1024 * 1024;
const mapEntryBytes = 64;
const remedy = "Use a certificate with the admin role, which exports from a backup";

/** `v8.serialize` refuses Temporal values. The store has already limited each row's size. */
const codec = createStoredCodec({ maxDepth: 512, maxItems: Number.MAX_SAFE_INTEGER });

/** Where a page is in the temporary file. */
type Extent = readonly [offset: number, bytes: number];

interface TableCopy {
  readonly name: string;
  readonly rowPages: Extent[];
  readonly changePages: Extent[];
  /** For each key that has changed since the scan began, the revision of its last change. */
  readonly changed: Map<string, number>;
  position: ChangePosition;
}

/**
 * Copies tables of a running store into a file, as they are at one revision. Each page of a scan is
 * from another revision, so the copier also saves every change from the start of a table's scan to
 * the end of the last one. A key with such a change takes its last one, and any other key had its
 * scanned value all the time.
 */
export class TableCopier {
  readonly #file: FileHandle;
  readonly #call: AdminCall;
  readonly #signal: AbortSignal;
  readonly #tables: TableCopy[] = [];
  #fileBytes = 0;
  #changedKeyBytes = 0;

  /** @param file - An empty file that is open for reading and appending. */
  constructor(file: FileHandle, call: AdminCall, signal: AbortSignal) {
    this.#file = file;
    this.#call = call;
    this.#signal = signal;
  }

  /**
   * @param startRevision - A revision that the store had before this call.
   * @returns The store at the revision of the copy.
   */
  async copy(
    names: readonly string[],
    startRevision: number,
    onProgress: (rows: number) => void,
  ): Promise<StoreDescription> {
    const call = this.#call;
    let [revision, rows, pages] = [startRevision, 0, 0];
    for (const name of names) {
      const table: TableCopy = {
        name,
        rowPages: [],
        changePages: [],
        changed: new Map(),
        position: { revision },
      };
      this.#tables.push(table);
      let cursor: string | undefined;
      do {
        const selection = { table: name, cursor, limit: 1_000 };
        const page = await runQuery((limits) => call.client.page(selection, limits), call);
        await this.#append(table.rowPages, page.rows);
        cursor = page.cursor;
        rows += page.rows.length;
        onProgress(rows);
        // Read changes before they leave the bounded histories. That takes a request for each
        // started table, so scan as many pages in between.
        if (++pages < this.#tables.length) continue;
        ({ revision } = await this.#catchUp());
        pages = 0;
      } while (cursor !== undefined);
    }
    return this.#catchUp();
  }

  /** Yields the copied rows. In each table, those that changed follow the others. */
  async *rows(): AsyncGenerator<TableRow> {
    for (const { name: table, rowPages, changePages, changed } of this.#tables) {
      for (const extent of rowPages)
        for (const row of await this.#read<Row[]>(extent))
          if (changed.size === 0 || !changed.has(showValue(row.key))) yield { table, ...row };
      for (const extent of changePages)
        for (const { revision, ...row } of await this.#read<RowChangePage["changes"]>(extent))
          if (row.value !== undefined && changed.get(showValue(row.key)) === revision)
            yield { table, ...row };
    }
  }

  /**
   * Saves the changes of all started tables up to the store's current revision, and no later ones.
   */
  async #catchUp(): Promise<StoreDescription> {
    const store = await describeStore(this.#call);
    for (const table of this.#tables) {
      const isBehind = ({ revision, key }: ChangePosition): boolean =>
        revision < store.revision || (revision === store.revision && key !== undefined);
      while (isBehind(table.position)) {
        const { changes, next } = await this.#readChanges(table);
        const due = changes.filter(({ revision }) => revision <= store.revision);
        for (const { key, revision } of due) this.#recordChange(table, showValue(key), revision);
        await this.#append(table.changePages, due);
        table.position = isBehind(next) ? next : { revision: store.revision };
      }
    }
    return store;
  }

  async #readChanges({ name, position }: TableCopy): Promise<RowChangePage> {
    const call = this.#call;
    try {
      return await runQuery((limits) => call.client.changePage(name, position, limits), call);
    } catch (cause) {
      if (!isStoreError(cause, "OCTOPII_STORE_REVISION_UNAVAILABLE")) throw cause;
      const message = `Table ${name} changed during the export, and its history no longer has those changes. ${remedy}, or raise maxHistoryBytes.`;
      throw failedError(message, { cause });
    }
  }

  #recordChange({ changed }: TableCopy, key: string, revision: number): void {
    if (!changed.has(key)) this.#changedKeyBytes += 2 * key.length + mapEntryBytes;
    changed.set(key, revision);
    if (this.#changedKeyBytes <= maxChangedKeyBytes) return;
    throw failedError(`Too many rows changed during the export. ${remedy}.`);
  }

  async #append(pages: Extent[], rows: readonly Row[]): Promise<void> {
    this.#signal.throwIfAborted();
    if (rows.length === 0) return;
    const bytes = codec.encode(rows);
    await this.#file.appendFile(bytes);
    pages.push([this.#fileBytes, bytes.length]);
    this.#fileBytes += bytes.length;
  }

  async #read<Page>([offset, bytes]: Extent): Promise<Page> {
    const { buffer, bytesRead } = await this.#file.read(Buffer.alloc(bytes), 0, bytes, offset);
    return codec.decode(buffer.subarray(0, bytesRead)) as Page;
  }
}
