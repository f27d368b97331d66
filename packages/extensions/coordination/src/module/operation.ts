import { checkArgument, isObject, objectOrEmpty, type Rule, rule, text } from "@octopii/common";
import { validateInput } from "@octopii/machine-common";
import { type StandardSchema, StoreError } from "@octopii/store";

/** Leaves room for a prefix and a suffix within the 64 characters of a handler's name. */
export const aModuleName: Rule = text("1 to 40 letters, digits, _ and -", /^[\w-]{1,40}$/);

type Caller = (input: unknown, options?: object) => unknown;

const aTarget = rule(
  "a handler's context, a node or a client",
  (value) => isObject(value) && (value.db ?? value.commands) !== undefined,
);

interface Handler<Context, Input> {
  readonly input: StandardSchema<Input, Input>;
  readonly run: (context: Context, input: Input) => unknown;
}

/**
 * A method of a topic or a rate limiter. It returns a value when `target` is a handler's context,
 * and a promise when it is a node or a client. `never` makes it assignable to both overloads.
 */
type Operation = (target: object, input: unknown, options?: object) => never;

/**
 * Turns a handler into a method such as `topic.append(target, input)`. If `target` is a handler's
 * context, the method validates the input and runs in that transaction. If it is a node or a
 * client, the method calls the command or query named `MODULE.VERB`.
 * @param module - The prefix of the handler's name. The module has a table of this name.
 */
export function toOperation<Context, Input>(
  module: string,
  kind: "commands" | "queries",
  verb: string,
  { input: schema, run }: Handler<Context, Input>,
): Operation {
  const name = `${module}.${verb}`;
  const call = `${name}()`;
  return (target, input, options) => {
    checkArgument(call, "the first argument", target, aTarget);
    if (!("db" in target)) return getCaller(target, kind, name)(input, options) as never;
    if (!(module in objectOrEmpty(target.db))) throw createNotIncludedError(name);
    return run(target as Context, validateInput(call, schema, input, StoreError) as Input) as never;
  };
}

/** Returns `store[kind][name]`, or a function that rejects if the store lacks that handler. */
export function getCaller(
  store: object,
  kind: "commands" | "queries" | "live",
  name: string,
): Caller {
  const callers = (store as Partial<Record<typeof kind, Record<string, Caller>>> | null)?.[kind];
  return callers?.[name] ?? (() => Promise.reject(createNotIncludedError(name)));
}

function createNotIncludedError(name: string): StoreError {
  const message = `The store has no handler named ${name}. Add the module to its include.`;
  return new StoreError("OCTOPII_UNKNOWN_NAME", message);
}
