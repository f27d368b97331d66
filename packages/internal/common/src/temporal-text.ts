// The browser client of `@octopii/live` bundles this file, so it must import nothing of Node.js.
import { shareAcrossCopies } from "./share-across-copies.ts";

/** The classes of `Temporal`. Their order is part of the stored formats. */
export const temporalTypes = [
  "Instant",
  "ZonedDateTime",
  "PlainDate",
  "PlainTime",
  "PlainDateTime",
  "PlainYearMonth",
  "PlainMonthDay",
  "Duration",
] as const;
export type TemporalType = (typeof temporalTypes)[number];

/** The unregistered CBOR tag of the first type. The others follow. Each encloses a text string. */
export const firstTemporalTag = 48_032;
/** No text of a valid value is longer. */
export const maxTemporalTextLength = 512;

const typesByStringTag = /* @__PURE__ */ new Map<unknown, TemporalType>(
  /* @__PURE__ */ temporalTypes.map((type) => [`Temporal.${type}`, type]),
);

/**
 * Returns undefined for any other value, including an instance of a subclass. It recognizes a class
 * by its name, because a polyfill or another realm, such as a Jest test, has its own.
 */
export function getTemporalType(value: unknown): TemporalType | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const prototype = Object.getPrototypeOf(value) as Record<symbol, unknown> | null;
  if (prototype === null || !Object.hasOwn(prototype, Symbol.toStringTag)) return undefined;
  return typesByStringTag.get(prototype[Symbol.toStringTag]);
}

class Text {
  readonly #type: TemporalType;
  readonly #text: string;

  constructor(type: TemporalType, text: string) {
    this.#type = type;
    this.#text = text;
  }

  get type(): TemporalType {
    return this.#type;
  }

  get text(): string {
    return this.#text;
  }

  get tag(): number {
    return firstTemporalTag + temporalTypes.indexOf(this.#type);
  }

  equals(other: unknown): boolean {
    return other instanceof Text && other.#type === this.#type && other.#text === this.#text;
  }
}

/**
 * A Temporal value as it is stored and sent. Replicas may have different time zone data, so they
 * apply, hash and copy this text, and only a reader converts it with {@link parseTemporal}.
 */
export type TemporalText = Text;
export const TemporalText: typeof Text = /* @__PURE__ */ shareAcrossCopies(
  "temporalText.v1",
  () => {
    // `util.inspect` bypasses the proxy of a query's row, and so reaches the stored value.
    Reflect.set(Text.prototype, Symbol.for("nodejs.util.inspect.custom"), function (this: Text) {
      return `Temporal.${this.type} <${this.text}>`;
    });
    return Text;
  },
);

/** Returns undefined unless `value` is a Temporal value or its text. */
export function toTemporalText(value: unknown): TemporalText | undefined {
  if (value instanceof TemporalText) return value;
  const type = getTemporalType(value);
  return type && new TemporalText(type, formatTemporal(type, value as object));
}

const isoCalendar = "[u-ca=iso8601]";
const durationFields = [
  "years",
  "months",
  "weeks",
  "days",
  "hours",
  "minutes",
  "seconds",
  "milliseconds",
  "microseconds",
  "nanoseconds",
] as const;

/** Returns the result of `toString()`, except where that would come back as another value. */
function formatTemporal(type: TemporalType, value: object): string {
  if (type === "ZonedDateTime") {
    // `toString()` rounds the offset to minutes, but Monrovia had -00:44:30 until 1972.
    const zoned = value as Temporal.ZonedDateTime;
    return zoned.toString({ offset: "never" }).replace("[", `${zoned.offset}[`);
  }
  if (type === "Duration") {
    // `toString()` would turn 1,500 milliseconds into 1 second and 500 milliseconds.
    const duration = value as Temporal.Duration;
    const { milliseconds, microseconds, nanoseconds } = duration;
    if ([milliseconds, microseconds, nanoseconds].some((count) => Math.abs(count) >= 1_000)) {
      const names = durationFields.filter((name) => duration[name] !== 0);
      return JSON.stringify(Object.fromEntries(names.map((name) => [name, duration[name]])));
    }
  }
  if (type === "PlainYearMonth" || type === "PlainMonthDay") {
    // `equals()` compares a hidden day or year, which only a constructor can choose.
    const full = (value as Temporal.PlainYearMonth).toString({ calendarName: "always" });
    const isDefault = type === "PlainMonthDay" ? full.startsWith("1972-") : full.includes("-01[");
    if (!isDefault) return full;
  }
  return (value as Temporal.Instant).toString();
}

/**
 * Returns the value that a text stands for.
 * @throws {RangeError} if the text is invalid, or this process does not know its time zone.
 */
export function parseTemporal({ type, text }: Pick<TemporalText, "type" | "text">): object {
  try {
    return parseText(type, text);
  } catch (cause) {
    const remedy =
      type === "ZonedDateTime" ? " If its time zone is new, upgrade Node.js on this machine." : "";
    const shown = JSON.stringify(text.slice(0, 100));
    throw new RangeError(`${shown} is not a valid Temporal.${type}.${remedy}`, { cause });
  }
}

function parseText(type: TemporalType, text: string): object {
  // The zone's rules may have changed since the value was stored. Its instant must not.
  if (type === "ZonedDateTime") return Temporal.ZonedDateTime.from(text, { offset: "use" });
  if (type === "Duration" && text.startsWith("{")) return Temporal.Duration.from(JSON.parse(text));
  if ((type === "PlainYearMonth" || type === "PlainMonthDay") && text.endsWith(isoCalendar)) {
    const { year, month, day } = Temporal.PlainDate.from(text);
    return type === "PlainYearMonth"
      ? new Temporal.PlainYearMonth(year, month, "iso8601", day)
      : new Temporal.PlainMonthDay(month, day, "iso8601", year);
  }
  return Temporal[type].from(text);
}
