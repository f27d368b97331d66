import type { ModuleDefinition, Store, TableDefinition } from "@octopii/store";

/** A namespace, and the hash of a key in it. */
export type RowKey = readonly [namespace: string, hash: string];

/** A session, a cache entry or a number of hits. */
export interface Row {
  /** The key before hashing. A counter has none, because counters are never listed. */
  readonly name?: string;
  readonly value: unknown;
}

/** A row and the time until it expires, which is `Infinity` if it never does. */
export interface LiveRow extends Row {
  readonly ttlMs: number;
}

/** A row's key and its new lifetime. A lifetime of zero deletes the row. */
export interface ExpiryInput {
  readonly key: RowKey;
  readonly ttlMs: number;
}

/** A new lifetime that need not be exact. */
export interface ExtendInput extends ExpiryInput {
  /** How much longer than `ttlMs` the row may last. Default: 0. */
  readonly graceMs?: number | undefined;
}

/** A row to store. */
export interface SetInput extends ExpiryInput, Required<Row> {
  /** Whether to do nothing unless the row exists. */
  readonly mustExist?: boolean | undefined;
}

/** Selects the rows of a namespace that follow `cursor`. */
export interface PageInput {
  readonly namespace: string;
  readonly cursor: RowKey | undefined;
}

/** The result for one page. The last page has no cursor. */
export interface PageResult<Result> {
  readonly result: Result;
  readonly cursor: RowKey | undefined;
}

/** The tables of the module. */
export type AdapterTables = { readonly adapterRows: TableDefinition<Row, RowKey> };

type Signature<Input, Result> = (context: never, input: Input) => Result;

interface AdapterCommands {
  readonly adapterSet: Signature<SetInput, void>;
  readonly adapterExpire: Signature<ExtendInput, boolean>;
  readonly adapterIncrement: Signature<ExpiryInput, LiveRow>;
  readonly adapterDecrement: Signature<RowKey, void>;
  readonly adapterClear: Signature<PageInput, PageResult<number>>;
}

interface AdapterQueries {
  readonly adapterGet: Signature<RowKey, LiveRow | undefined>;
  readonly adapterList: Signature<PageInput, PageResult<LiveRow[]>>;
  readonly adapterCount: Signature<PageInput, PageResult<number>>;
}

/** The table, commands and queries that `adapters()` adds to a store. */
export interface AdapterTypes {
  readonly tables: AdapterTables;
  readonly commands: AdapterCommands;
  readonly queries: AdapterQueries;
  readonly jobs: Record<never, never>;
}

/** A node or a client of a store that includes `adapters()`. An adapter never closes it. */
export type AdapterBackend = Pick<
  Store<ModuleDefinition<AdapterTypes>>,
  "commands" | "queries" | "live"
>;

/** How long the events of Socket.IO are kept, for clients that reconnect and servers that lag. */
export interface AdapterOptions {
  /** Keep it above Socket.IO's `maxDisconnectionDuration`. Default: 300,000. */
  readonly maxEventAgeMs?: number | undefined;
  /** Drops the oldest events beyond about this total size. Default: 64 MiB. */
  readonly maxEventBytes?: number | undefined;
}
