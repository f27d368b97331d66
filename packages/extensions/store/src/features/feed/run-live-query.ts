import { decodeValue, encodeValue } from "../../data/encoding/values.js";
import type { Catalog } from "../../data/machine/catalog.js";
import {
  createTooLargeError,
  createUnavailableError,
  type StoreError,
} from "../../definition/errors.js";
import { isRejection } from "../../definition/store.js";
import type { ReadTransaction } from "../../execution/executor/transaction.js";
import { createResultSizeError } from "../../execution/requests/batch.js";
import { encodeError } from "../../execution/requests/wire-error.js";
import type { StoreParts } from "../../schema/store-parts.js";
import type { LiveRequest, RawResult } from "./messages.js";
import { ReadSet } from "./read-set.js";
import type { SharedQuery } from "./shared-query.js";

/** The dependencies of {@link runLiveQuery}. */
export interface RunDependencies
  extends Pick<StoreParts, "machine" | "reads" | "handlers" | "releaseGate"> {
  readonly maxResultBytes: number;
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
  dependencies: RunDependencies,
  { name, input, revision }: SharedQuery,
  onCatalog: (catalog: Catalog) => void,
): RunOutcome {
  const { machine, reads, handlers, releaseGate, maxResultBytes } = dependencies;
  const rows = new ReadSet(machine.rows);
  const run = (view: ReadTransaction): Run => {
    // A node that rebuilds its rows passes through old revisions.
    if (view.revision < revision) throw createBehindError();
    const value = handlers.runQuery(view, name, decodeValue(input), () => {
      view.validUntil = 0;
    });
    // A view would keep the encoder's whole buffer alive.
    const result = encodeValue(value, "The result").slice();
    if (result.length <= maxResultBytes)
      return {
        result,
        revision: view.revision,
        recorded: rows,
        validUntil: view.validUntil,
      };
    throw createResultSizeError(name, result.length, maxResultBytes);
  };
  try {
    checkRelease(dependencies, releaseGate);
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
  { releaseGate }: RunDependencies,
  { release = {} }: Pick<LiveRequest, "release">,
): void {
  if (releaseGate.canQuery(release)) return;
  throw createUnavailableError("This node's code cannot run the live query. Finish the deploy.");
}

export const createBehindError = (): StoreError =>
  createUnavailableError("This node is behind the live query's last result.");
