import { getErrorCode } from "@octopii/common";
import type { AdminClient, DataReader, Row, StoreDescription } from "@octopii/store/admin";
import { type ClusterCall, withAdmin, withCluster } from "../client/cluster-command.ts";
import { runQuery } from "../client/requests.ts";
import type { Invocation } from "../command/command.ts";
import { suggest } from "../command/suggest.ts";
import { inputError } from "../errors.ts";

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

/** Calls `onStore` if the cluster runs a store, and `onOther` for any other state machine. */
export async function withAnyMachine(
  invocation: Invocation,
  onStore: (call: AdminCall, store: StoreDescription) => Promise<void>,
  onOther: (call: ClusterCall) => Promise<void>,
): Promise<void> {
  const isStore = await withAdmin(invocation, async (call) => {
    const store = await describeStore(call).catch((error: unknown) => {
      if (isOtherMachine(error)) return null;
      throw error;
    });
    if (store !== null) await onStore(call, store);
    return store !== null;
  });
  if (!isStore) await withCluster(invocation, onOther);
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
