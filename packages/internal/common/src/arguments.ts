import { types } from "node:util";
import { anObject, formatValue, type Rule, rule } from "./options.ts";

type RuleTable = Readonly<Record<string, Rule>>;
/** Makes the compiler require a rule for each option, so that a new one is not rejected. */
type RulesFor<Key extends PropertyKey> = RuleTable & NoInfer<Readonly<Record<Key, Rule>>>;

export function createArgumentError(call: string, problem: string): TypeError {
  const error = new TypeError(`${call}: ${problem}.`);
  return Object.assign(error, { code: "OCTOPII_INVALID_ARGUMENT", outcome: "failed" });
}

/** A rule that lists its methods, if it comes from {@link withMethods}. */
type MethodRule = Rule & { readonly methods?: readonly string[] };

const listMethods = (methods: readonly string[]): string =>
  methods.map((method) => `${method}()`).join(", ");

function describeMismatch({ expected, methods = [] }: MethodRule, value: unknown): string {
  const missing = methods.filter((method) => typeof Object(value)[method] !== "function");
  if (missing.length === methods.length) return `${expected}, not ${formatValue(value)}`;
  return `${expected}, but it lacks ${listMethods(missing)}`;
}

/**
 * Checks one argument of a public function.
 * @param call - The function as the caller knows it, such as `sendFile()`.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`
 */
export function checkArgument(call: string, name: string, value: unknown, expects: Rule): void {
  if (expects.accepts(value)) return;
  throw createArgumentError(call, `${name} must be ${describeMismatch(expects, value)}`);
}

/**
 * Returns the error that {@link checkOptions} would throw, or null. Allocates nothing for valid
 * options, so that it can run on every request.
 */
export function findOptionsError(
  call: string,
  options: unknown,
  rules: RuleTable,
  name = "options",
): TypeError | null {
  if (options === undefined) return null;
  if (!anObject.accepts(options))
    return createArgumentError(call, `${name} must be an object, not ${formatValue(options)}`);
  if (options instanceof AbortSignal)
    return createArgumentError(call, `${name} must be an object such as { signal }, not a signal`);
  for (const key in options as object) {
    const value = (options as Record<string, unknown>)[key];
    if (value === undefined) continue;
    const expects = Object.hasOwn(rules, key) ? rules[key] : undefined;
    if (expects?.accepts(value)) continue;
    // Inherited options take effect, so they are checked. But a property that other code has added
    // to `Object.prototype` appears in every object, and rejecting it would fail every call.
    const isShared = key in Object.prototype && !Object.hasOwn(options as object, key);
    if (expects === undefined && isShared) continue;
    const problem =
      expects === undefined
        ? `is unknown; the known keys are ${Object.keys(rules).join(", ")}`
        : `must be ${describeMismatch(expects, value)}`;
    return createArgumentError(call, `${name}.${key} ${problem}`);
  }
  return null;
}

/**
 * Checks that `options` is undefined or an object, and that each value in it satisfies the rule of
 * its key. A missing or undefined value is accepted: check required ones with
 * {@link checkArgument}.
 *
 * An unknown key is rejected, because ignoring `{ dryRun }` or a misspelled timeout would do
 * something other than what the caller requested.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`
 */
export function checkOptions<Options>(
  call: string,
  options: Options,
  rules: RulesFor<keyof NonNullable<Options>>,
  name = "options",
): void {
  const error = findOptionsError(call, options, rules, name);
  if (error !== null) throw error;
}

/**
 * Checks injected dependencies like {@link checkOptions}. Every function accepts all of the
 * {@link systemRules}, so that one object can be passed to several of them. For the same reason,
 * a class instance with a clock, such as a simulated process, may have other keys.
 */
export function checkDependencies<Dependencies>(
  call: string,
  dependencies: Dependencies,
  own?: RulesFor<Exclude<keyof Dependencies, keyof typeof systemRules>>,
): void {
  const rules: RuleTable = { ...systemRules, ...own };
  const given = dependencies as Record<string, unknown>;
  const isHost = aClock.accepts(given?.clock) && Object.getPrototypeOf(given) !== Object.prototype;
  const known = isHost ? Object.fromEntries(Object.keys(rules).map((k) => [k, given[k]])) : given;
  checkOptions(call, known, rules, "dependencies");
}

/** Accepts an object that has all of the given methods. */
export function withMethods(kind: string, ...methods: readonly string[]): MethodRule {
  const accepts = (value: unknown): boolean => {
    for (const method of methods)
      if (typeof (value as Record<string, unknown> | null)?.[method] !== "function") return false;
    return true;
  };
  return { expected: `${kind} with ${listMethods(methods)}`, accepts, methods };
}

/** Accepts an array whose items all satisfy `item`. */
export function arrayOf(item: Rule): Rule {
  return rule(
    `an array in which each item is ${item.expected}`,
    (value) => Array.isArray(value) && value.every((one) => item.accepts(one)),
  );
}

/** Accepts a value that is checked elsewhere. */
export const anything: Rule = /* @__PURE__ */ rule("any value", () => true);
export const aString: Rule = /* @__PURE__ */ rule("a string", (value) => typeof value === "string");
export const aPath: Rule = /* @__PURE__ */ rule(
  "a path",
  (value) => typeof value === "string" && value !== "",
);
export const aNumber: Rule = /* @__PURE__ */ rule("a number", (value) => typeof value === "number");
export const aFunction: Rule = /* @__PURE__ */ rule(
  "a function",
  (value) => typeof value === "function",
);
export const aUint8Array: Rule = /* @__PURE__ */ rule("a Uint8Array", (value) =>
  types.isUint8Array(value),
);
export const aSignal: Rule = /* @__PURE__ */ rule(
  "an AbortSignal",
  (value) => typeof (value as AbortSignal | null)?.throwIfAborted === "function",
);
export const aConnection: Rule = /* @__PURE__ */ withMethods("a connection", "openStream");
export const aStream: Rule = /* @__PURE__ */ withMethods(
  "a transport stream",
  "read",
  "write",
  "reset",
  "stop",
);
export const aClock: Rule = /* @__PURE__ */ withMethods("a clock", "now", "wallTime");

/** The dependencies that all packages share. */
export const systemRules: Readonly<
  Record<"clock" | "scheduler" | "random" | "logger" | "fileSystem", Rule>
> = {
  clock: aClock,
  scheduler: /* @__PURE__ */ withMethods("a scheduler", "setTimer", "nextTurn"),
  random: /* @__PURE__ */ withMethods("a source of randomness", "bytes", "uint32"),
  logger: /* @__PURE__ */ withMethods("a logger", "trace", "debug", "info", "warn", "error"),
  fileSystem: /* @__PURE__ */ withMethods("a file system", "open"),
};

export const anArray: Rule = /* @__PURE__ */ rule("an array", (value) => Array.isArray(value));

/** Accepts a `DuplexTransport`. */
export const aDuplexTransport: Rule = /* @__PURE__ */ withMethods(
  "a custom transport",
  "dial",
  "listen",
);

/** Accepts the `transport` option of a node or a client. */
export const aTransportChoice: Rule = /* @__PURE__ */ rule(
  /* @__PURE__ */ describeTransportChoice(),
  (value) => ["auto", "quic", "tcp"].includes(value as string) || aDuplexTransport.accepts(value),
);

/** A function, so that bundlers can omit the rule. They assume that reading a field has effects. */
function describeTransportChoice(): string {
  return `one of auto, quic, tcp, or ${aDuplexTransport.expected}`;
}
