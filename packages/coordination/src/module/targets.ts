import type { CommandContext, QueryContext } from "@octopii/store";

/** The context of any command or query. */
export type AnyContext = Pick<QueryContext, "now" | "reject"> & { readonly db: object };

/** The context of any command. */
export type AnyCommandContext = AnyContext & Pick<CommandContext, "cancel">;

/** A node or a client of any store. */
export interface AnyStore {
  readonly commands: object;
  readonly queries: object;
}
