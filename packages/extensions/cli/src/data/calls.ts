import { getErrorCode } from "@octopii/common";
import type { AdminClient, DataReader, Row, StoreDescription } from "@octopii/store/admin";
import type { ClusterCall } from "../client/cluster-command.js";
import { runQuery } from "../client/requests.js";
import { suggest } from "../command/suggest.js";
import { inputError } from "../errors.js";

/** The client and options of a command that needs a running cluster. */
export type AdminCall = ClusterCall<AdminClient>;

/** The reader and options of a command that works on either a cluster or a backup. */
export type ReadCall = Omit<ClusterCall<DataReader>, "config">;

export type TableRow = Row & { readonly table: string };

export function describeStore(call: ReadCall): Promise<StoreDescription> {
  return runQuery((limits) => call.client.describe(limits), call);
}

/** Whether a store's client or reader has failed because the state machine is no store. */
export const isOtherMachine = (error: unknown): boolean =>
  getErrorCode(error) === "OCTOPII_STATE_MACHINE_MISMATCH";

/** Like {@link describeStore}, but returns null if the cluster runs no store. */
export function findStore(call: ReadCall): Promise<StoreDescription | null> {
  return describeStore(call).catch((error: unknown) => {
    if (isOtherMachine(error)) return null;
    throw error;
  });
}

/** @throws {CliError} `INVALID_INPUT` if the store lacks one of the tables. */
export function validateTables(names: readonly string[], store: StoreDescription): void {
  const known = store.tables.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  throw inputError(
    `The store ${store.name} has no table ${unknown}${suggest(unknown, known)}. Run "octopii data" to list the tables.`,
  );
}

export const formatRowCount = (count: number): string => `${count} row${count === 1 ? "" : "s"}`;
