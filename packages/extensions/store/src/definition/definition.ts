import type { Access } from "@octopii/interfaces";
import type { StandardSchema } from "@octopii/rpc";
import type { CommandContext, QueryContext, Tables } from "./context.ts";
import type { JobDefinition } from "./jobs.ts";

export type { Access };

/** A command or a query: a function, or a function with a synchronous schema for its input. */
export type Handler<Context> =
  | ((context: Context, input: never) => unknown)
  | {
      /** Only a command with `access` may omit it. */
      readonly input?: StandardSchema;
      /** For commands only. Default: `read-write`. */
      readonly access?: Access;
      readonly run: (context: Context, input: never) => unknown;
      /**
       * For the commands of Octopii's own modules. Does what `run` would do for each input in turn,
       * at one revision, and returns the results. The store may use it for calls that arrive
       * together. If it throws, its writes are rolled back, and each call runs alone.
       */
      readonly runAll?: (context: Context, inputs: never[]) => number[];
      /** Prevents operators from cancelling, retrying or pausing timers that run this command. */
      readonly protectsTimers?: boolean;
    };

/**
 * One bounded step of a migration. Returns the cursor of the next step, or undefined or null when
 * done. To stop endless migrations, a step fails if it returns a boolean or an earlier cursor, or
 * if 16 steps in a row access the same rows. The store may run steps ahead and roll them back to
 * detect this before anything commits.
 *
 * A replaced row keeps its expiry, and a new row gets the table's TTL. A step that seems to read a
 * misspelled field is refused. The field may be optional, so the leader first runs the later steps,
 * without committing them, until one row has a value or time is up.
 *
 * A step whose rows lack a default runs several times, to find the fields for which it has its own
 * fallback. If it looks in an index that a default has not reached, the leader first writes that
 * default, and a trial ends early if that concerns many rows. The lookup fails if it asks for
 * `missing` in that field, or if only a skipped release would have built the index.
 */
export type Migration<T = Tables, Context = CommandContext<T>> = (
  context: Context,
  // biome-ignore lint/suspicious/noExplicitAny: each migration chooses the type of its cursor.
  cursor: any,
) => unknown;

/** The types that a definition carries: its tables, and its handlers as they were written. */
export interface ModuleTypes {
  readonly tables: object;
  readonly commands: object;
  readonly queries: object;
  readonly jobs: object;
}

/** The result of `defineModule`, with its includes merged. The records have no prototype. */
export interface ModuleDefinition<Types extends ModuleTypes = ModuleTypes> {
  readonly tables: Tables;
  /** The names of the tables that only the handlers of a module may change, not operators. */
  readonly ownedTables: readonly string[];
  readonly commands: Readonly<Record<string, Handler<CommandContext>>>;
  readonly queries: Readonly<Record<string, Handler<QueryContext>>>;
  readonly jobs: Readonly<Record<string, JobDefinition>>;
  readonly settings: Readonly<Record<string, unknown>>;
  readonly onElected: readonly ((context: CommandContext) => unknown)[];
  /** Carries the types. It does not exist at run time. */
  readonly types?: Types;
}

/** The result of `defineStore`. */
export interface StoreDefinition<Types extends ModuleTypes = ModuleTypes>
  extends ModuleDefinition<Types> {
  readonly name: string;
  readonly version: number;
  readonly release: number;
  readonly minCallerVersion: number;
  readonly maxHistoryBytes: number;
  readonly historyRetentionMs?: number | undefined;
  readonly resumeWindowMs?: number | undefined;
  readonly migrations: Readonly<Record<number, Migration>>;
}
