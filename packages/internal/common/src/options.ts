import type { InvalidOption, OptionTable, Rule, Rules } from "@octopii/interfaces";
import { getTemporalType, TemporalText } from "./temporal-text.ts";

export type { OptionTable, Rule, Rules };

/** The longest delay of a Node.js timer. A longer one fires immediately. */
export const maxTimerMs: number = 2 ** 31 - 1;

/** The default size limit of a log entry. Nodes and their clients must agree on it. */
export const defaultMaxEntryBytes: number = 16 * 1024 * 1024;

/** Shorter than any PEM private key. */
const maxShownChars = 100;

/** Creates a custom rule. */
export function rule(expected: string, accepts: (value: unknown) => boolean): Rule {
  return { expected, accepts };
}

/** Accepts a safe integer from `min` to `max`, inclusive. */
export function integer(min: number, max: number = Number.MAX_SAFE_INTEGER): Rule {
  const unbounded = min === 1 ? "a positive integer" : `an integer of at least ${min}`;
  return rule(
    max === Number.MAX_SAFE_INTEGER ? unbounded : `an integer from ${min} to ${max}`,
    (value) => Number.isSafeInteger(value) && isInRange(value, min, max),
  );
}

/** Accepts a number from `min` to `max`, inclusive. */
export function between(min: number, max: number): Rule {
  return rule(`a number from ${min} to ${max}`, (value) => isInRange(value, min, max));
}

/** Accepts a number above 0 and at most `max`. */
export function positive(max: number): Rule {
  return rule(
    `a number above 0 and at most ${max}`,
    (value) => typeof value === "number" && value > 0 && value <= max,
  );
}

/** Accepts one of the given strings. */
export function oneOf(...choices: readonly string[]): Rule {
  return rule(`one of ${choices.join(", ")}`, (value) => choices.includes(value as string));
}

/** Accepts a non-empty string that matches `pattern`, if there is one. */
export function text(expected: string, pattern?: RegExp): Rule {
  return rule(
    expected,
    (value) => typeof value === "string" && value !== "" && (pattern?.test(value) ?? true),
  );
}

/** Accepts `true` and `false`. */
export const boolean: Rule = {
  expected: "true or false",
  accepts: (value) => typeof value === "boolean",
};

/** Accepts an object that can hold named values. */
export const anObject: Rule = /* @__PURE__ */ rule(
  "an object",
  (value) =>
    typeof value === "object" &&
    value !== null &&
    !(Symbol.iterator in value || value instanceof Promise),
);

/** Accepts `null` in addition to the values of another rule. */
export function nullable({ expected, accepts }: Rule): Rule {
  return rule(expected, (value) => value === null || accepts(value));
}

/** Accepts `undefined` in addition to the values of another rule. */
export function optional({ expected, accepts }: Rule): Rule {
  return rule(expected, (value) => value === undefined || accepts(value));
}

/** Returns the default of every option in `table`. */
export function getDefaults<Config>(table: OptionTable<Config>): Config {
  return Object.freeze(new OptionValidator().applyDefaults(table, {}));
}

/**
 * Applies the defaults of `table` and validates the options.
 * @throws as {@link OptionValidator.throwIfInvalid} does.
 */
export function resolveOptions<Config>(
  subject: string,
  table: OptionTable<Config>,
  options: object,
  createError?: (message: string, details: InvalidOptionsDetails) => Error,
): Config {
  const validator = new OptionValidator();
  const config = validator.resolve(table, options);
  validator.throwIfInvalid(subject, createError);
  return config;
}

/** The `details` of an error thrown by {@link OptionValidator.throwIfInvalid}. */
type InvalidOptionsDetails = {
  /** One phrase for each problem, as in the error message. */
  readonly problems: readonly string[];
  readonly invalidOptions: readonly InvalidOption[];
};

/** Collects invalid options so that one error can report all of them. */
export class OptionValidator {
  readonly #invalid: InvalidOption[] = [];

  /** Whether no problem has been found so far. */
  get isValid(): boolean {
    return this.#invalid.length === 0;
  }

  /** Records a problem. `reason` continues a sentence that starts with the option's name. */
  add(option: string, reason: string): this {
    this.#invalid.push({ option, reason });
    return this;
  }

  /** Checks the value of each option that has a rule. `prefix` is prepended to the names. */
  check<Values extends object>(values: Values, rules: Partial<Rules<Values>>, prefix = ""): this {
    for (const [name, { expected, accepts }] of Object.entries(rules as Record<string, Rule>)) {
      const value = values[name as keyof Values];
      if (!accepts(value))
        this.add(prefix + name, `must be ${expected}, not ${formatValue(value)}`);
    }
    return this;
  }

  /** Applies the defaults of `table`, and records every invalid value and unknown key. */
  resolve<Config>(table: OptionTable<Config>, options: object, prefix = ""): Config {
    return this.rejectUnknown(options, table, prefix).applyDefaults(table, options, prefix);
  }

  /** Like {@link resolve}, but ignores the keys that `table` lacks. */
  applyDefaults<Config>(table: OptionTable<Config>, options: object, prefix = ""): Config {
    const config: Record<string, unknown> = {};
    for (const [name, [fallback, expects]] of Object.entries<readonly [unknown, Rule]>(table)) {
      const value = (options as Record<string, unknown> | null)?.[name];
      config[name] = value === undefined ? fallback : value;
      if (value !== undefined || fallback === undefined)
        this.check(config, { [name]: expects }, prefix);
    }
    return config as Config;
  }

  /** Records a problem if `options` is not an object, or for each key that `known` lacks. */
  rejectUnknown(options: object, known: object, prefix = ""): this {
    if (!anObject.accepts(options)) {
      // Do not print a string, because it may be a misplaced private key.
      const given = typeof options === "string" ? "a string" : formatValue(options);
      return this.add(prefix.slice(0, -1) || "options", `must be an object, not ${given}`);
    }
    for (const name of Object.keys(options))
      if (!Object.hasOwn(known, name))
        this.#invalid.push({ option: prefix + name, reason: "is not an option", isUnknown: true });
    return this;
  }

  /**
   * Runs another validation, possibly of another package, and records the problems that it throws.
   * Any other error is rethrown.
   * @param rename - Maps the option names of that validation to the names that the caller uses.
   */
  include(validate: () => unknown, rename: (option: string) => string = (name) => name): this {
    try {
      validate();
    } catch (error) {
      const details = (error as { details?: Partial<InvalidOptionsDetails> } | null)?.details;
      if (details?.invalidOptions === undefined) throw error;
      for (const invalid of details.invalidOptions)
        this.#invalid.push({ ...invalid, option: rename(invalid.option) });
    }
    return this;
  }

  /**
   * Throws "Invalid SUBJECT options: ..." if any problem was recorded.
   * @param createError - Creates the error. Default: a `RangeError` with a `details` property.
   */
  throwIfInvalid(
    subject: string,
    createError: (message: string, details: InvalidOptionsDetails) => Error = createRangeError,
  ): void {
    if (this.isValid) return;
    const problems = this.#invalid.map(({ option, reason }) => `${option} ${reason}`);
    const message = `Invalid ${subject} options: ${problems.join("; ")}.`;
    throw createError(message, { problems, invalidOptions: this.#invalid });
  }
}

function createRangeError(message: string, details: InvalidOptionsDetails): RangeError {
  return Object.assign(new RangeError(message), { details });
}

function isInRange(value: unknown, min: number, max: number): boolean {
  return typeof value === "number" && value >= min && value <= max;
}

/** Omits the contents of objects and long strings, because they may hold a private key. */
export function formatValue(value: unknown): string {
  if (typeof value === "string")
    return value.length > maxShownChars ? "a long string" : JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (value instanceof Promise) return "a Promise (is an await missing?)";
  if (value instanceof Uint8Array) return "a Uint8Array";
  if (typeof value === "function") return "a function";
  if (typeof value !== "object" || value === null) return String(value);
  const temporal = value instanceof TemporalText ? value.type : getTemporalType(value);
  if (temporal === "Duration")
    return 'a Temporal.Duration (for a number, call total("milliseconds"))';
  if (temporal !== undefined) return `a Temporal.${temporal}`;
  return Array.isArray(value) ? "an array" : "an object";
}
