import { decodeValue, encodeValue } from "../../data/encoding/values.ts";
import type { Catalog } from "../../data/machine/catalog.ts";
import {
  createTooLargeError,
  createUnavailableError,
  type StoreError,
} from "../../definition/errors.ts";
import { isRejection } from "../../definition/store.ts";
import type { ReadTransaction } from "../../execution/executor/transaction.ts";
import { createResultSizeError } from "../../execution/requests/batch.ts";
import { encodeError } from "../../execution/requests/wire-error.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import type { LiveRequest, RawResult } from "./messages.ts";
import { ReadSet } from "./read-set.ts";

/** The result of a run as CBOR, or its error. */
export type Outcome = { readonly result: Uint8Array } | { readonly error: unknown };

/** A group's interest in a query. */
export interface QueryListener {
  /** @param isRefresh - Whether only time has passed, and none of its rows has changed. */
  onStale(isRefresh: boolean): void;
  onRun(outcome: Outcome, isSame: boolean): void;
}

/** One caller's interest in a query. */
export interface LiveSubscription {
  readonly query: SharedQuery;
  readonly request: LiveRequest;
  /** Called when `LiveQueryRunner.read` has something to return. */
  readonly wake: () => void;
  /** `new` until a run that started after the subscription has ended. */
  state: "new" | "unread" | "read";
}

/** The subscriptions that have the same name and input. */
export class SharedQuery {
  readonly id: string;
  readonly name: string;
  readonly input: Uint8Array;
  readonly subscriptions: Set<LiveSubscription> = new Set();
  readonly members: Set<QueryListener> = new Set();
  /** Whether `outcome` may differ from that of a new run. */
  isStale = true;
  /** Whether the next outcome counts as changed even if it is equal. */
  mustResend = false;
  /** For each range that the last run read, the function that removes it from the index. */
  ranges: Map<string, () => void> = new Map();
  /** The single keys that the last run read. Each is in the index. */
  keys: Set<string> = new Set();
  /** The tables that the last run looked up in the catalog. Null while it waits for an index. */
  tables: Set<string> | null = null;
  revision = 0;
  outcome: Outcome | null = null;
  /** The monotonic time at which the last run ended. */
  ranAt: number = -Infinity;
  lastRunMs: number | undefined;
  /** The shorter of the last two runs, because a pause of the process makes one look slow. */
  costMs = 0;
  /** The memory of the last result and its ranges. */
  bytes = 0;

  constructor(id: string, { name, input }: LiveRequest) {
    this.id = id;
    this.name = name;
    this.input = input;
  }
}

/** Roughly the memory of the objects for one subscription or one range. */
const overheadBytes = 256;
/** Roughly the memory for one key, besides its bytes. */
const keyOverheadBytes = 128;

// The lengths count twice, because each input, key and range also has a copy in a map.
export const measureRequest = ({ name, input }: LiveRequest): number =>
  overheadBytes + 2 * (name.length + input.length);

export function measureReads({ keys, ranges }: ReadSet): number {
  let bytes = 0;
  for (const key of keys) bytes += keyOverheadBytes + 2 * key.length;
  for (const [from, to] of ranges) bytes += overheadBytes + 2 * (from.length + to.length);
  return bytes;
}

/** The result of one run of a query, and what would change it. */
interface Run extends RawResult {
  readonly recorded: ReadSet;
  readonly validUntil: number;
}

export type RunOutcome = Run | { readonly error: unknown };

/** No budget counts a rejection, and one that exceeded an RPC message would fail its session. */
const maxRejectionBytes = 16 * 1024;

/** Runs a query once, and records what it reads. Passes the catalog that it uses to `onCatalog`. */
export function runLiveQuery(
  parts: StoreParts,
  { name, input, revision }: SharedQuery,
  onCatalog: (catalog: Catalog) => void,
): RunOutcome {
  const { machine, reads, handlers, releaseGate, executor } = parts;
  const rows = new ReadSet(machine.rows);
  const run = (view: ReadTransaction): Run => {
    // A node that rebuilds its rows passes through old revisions.
    if (view.revision < revision) throw createBehindError();
    const value = handlers.runQuery(view, name, decodeValue(input), () => {
      view.validUntil = 0;
    });
    // A view would keep the encoder's whole buffer alive.
    const result = encodeValue(value, "The result").slice();
    if (result.length > executor.maxEntryBytes)
      throw createResultSizeError(name, result.length, executor.maxEntryBytes);
    return { result, revision: view.revision, recorded: rows, validUntil: view.validUntil };
  };
  try {
    checkRelease(parts, releaseGate);
    onCatalog(machine.catalog);
    const getStructures = (table: string) => machine.getStructures(table);
    return reads.read(run, { rows, catalog: rows.observe(machine.catalog), getStructures });
  } catch (error) {
    if (!isRejection(error) || encodeError(error).length <= maxRejectionBytes) return { error };
    const message = `The rejection ${error.code} of the live query ${name} exceeds ${maxRejectionBytes} bytes. Return its data as a result.`;
    return { error: createTooLargeError(message) };
  }
}

/** @throws `UNAVAILABLE` if a caller with this release needs another node. */
export function checkRelease(
  { releaseGate }: StoreParts,
  { release = {} }: Pick<LiveRequest, "release">,
): void {
  if (releaseGate.canQuery(release)) return;
  throw createUnavailableError("This node's code cannot run the live query. Finish the deploy.");
}

export const createBehindError = (): StoreError =>
  createUnavailableError("This node is behind the live query's last result.");
