import type { StandardSchema } from "./standard-schema.ts";

/**
 * Who may call a command: clients with at least the role `read-write` or `admin`, or no client. An
 * `internal` command runs from a store's timers, and in the processes that have a node's data
 * directory.
 */
export type Access = "read-write" | "admin" | "internal";

/**
 * Requires a schema, and lets TypeScript infer its type. An intersection would do both too, but
 * with a schema of ArkType, it exceeds the instantiation depth of TypeScript 6.
 */
export type AsSchema<Schema> = Schema extends StandardSchema ? Schema : StandardSchema;

/** Gives each handler its context, and the output of its schema as its input. */
export type Handlers<Context, Schemas> = {
  readonly [Name in keyof Schemas]:
    | ((context: Context, input: never) => unknown)
    | {
        readonly input?: AsSchema<Schemas[Name]>;
        readonly access?: Access;
        /**
         * Lets a command store references to uploads that do not exist, because it stores other
         * people's text or documents, such as a comment or a webhook. The references that have a
         * file still keep it. Default: such a command fails with `FILE_NOT_FOUND`.
         */
        readonly allowMissingFiles?: boolean;
        readonly run: (context: Context, input: OutputOf<Schemas[Name]>) => unknown;
      };
};

/** The value that a schema produces. */
export type OutputOf<Schema> =
  Schema extends StandardSchema<unknown, infer Output> ? Output : never;

/** The result of a handler. */
export type ReturnOf<H> = (H extends { run: infer Run } ? Run : H) extends (
  ...args: never
) => infer Result
  ? Result
  : never;

/** The input parameter of a handler, as a tuple, so that it stays optional if it is. */
export type InputOf<H> = H extends { input: StandardSchema<infer Input, unknown> }
  ? [input: Input]
  : (H extends { run: infer Run } ? Run : H) extends (
        context: never,
        ...input: infer Input
      ) => unknown
    ? Input extends []
      ? [input?: undefined]
      : Input
    : never;
