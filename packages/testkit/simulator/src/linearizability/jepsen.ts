import { anArray, anObject, checkArgument } from "@octopii/common";
import type { EventType, HistoryEvent } from "./history.js";

/** A value that can appear in an exported history. */
export type JepsenValue = null | boolean | number | string | readonly JepsenValue[];

/** Converts a model's operations to Jepsen's format. */
export interface JepsenCodec<Input, Output> {
  /**
   * Returns the function name (written as a keyword) and its argument. Models with keys use
   * `[key, argument]`.
   */
  invoke(input: Input): { readonly f: string; readonly value: JepsenValue };
  /**
   * Converts a completion. Use `fail` for a result that means "no effect", such as a failed cas.
   */
  complete(
    input: Input,
    output: Output,
  ): { readonly type: "ok" | "fail"; readonly value: JepsenValue };
}

/** One event of a Jepsen history. */
export interface JepsenEvent {
  readonly index: number;
  /** Nanoseconds since the clock's start. */
  readonly time: number;
  readonly process: number;
  readonly type: EventType;
  readonly f: string;
  readonly value: JepsenValue;
  readonly error?: string;
}

/**
 * Converts a history to Jepsen's format, for Knossos, Elle or Porcupine. As in Jepsen, results that
 * the codec maps to `fail` no longer count as observations.
 */
export function toJepsen<Input, Output>(
  events: readonly HistoryEvent<Input, Output>[],
  codec: JepsenCodec<Input, Output>,
): JepsenEvent[] {
  checkArgument("toJepsen()", "events", events, anArray);
  checkArgument("toJepsen()", "codec", codec, anObject);
  return events.map((event, index) => {
    const { f, value } = codec.invoke(event.input);
    const head = { index, time: Math.round(event.time * 1e6), process: event.process };
    if (event.type === "ok" && event.output !== undefined)
      return { ...head, f, ...codec.complete(event.input, event.output) };
    return {
      ...head,
      type: event.type,
      f,
      value,
      ...(event.error === undefined ? {} : { error: event.error }),
    };
  });
}

/**
 * Encodes a history as EDN, one map per line: `{:index 0, :time 1000000, :process 3, :type :invoke,
 * :f :read, :value nil}`.
 */
export function encodeEdn(history: readonly JepsenEvent[]): string {
  checkArgument("encodeEdn()", "history", history, anArray);
  return history.map((event) => `${ednEvent(event)}\n`).join("");
}

/** Encodes a history as a JSON array, one event per line, with the same field names as the EDN. */
export function encodeJson(history: readonly JepsenEvent[]): string {
  checkArgument("encodeJson()", "history", history, anArray);
  return history.length === 0
    ? "[]\n"
    : `[\n${history.map((event) => JSON.stringify(event)).join(",\n")}\n]\n`;
}

function ednEvent(event: JepsenEvent): string {
  const error = event.error === undefined ? "" : `, :error ${ednString(event.error)}`;
  return (
    `{:index ${event.index}, :time ${event.time}, :process ${event.process}, :type :${event.type}, ` +
    `:f ${ednKeyword(event.f)}, :value ${ednValue(event.value)}${error}}`
  );
}

function ednKeyword(name: string): string {
  if (!/^[A-Za-z*!_?<>=+-][\w*!?<>=+-]*$/.test(name))
    throw new TypeError(`Function name ${JSON.stringify(name)} cannot be an EDN keyword.`);
  return `:${name}`;
}

function ednValue(value: JepsenValue): string {
  if (value === null) return "nil";
  if (typeof value === "string") return ednString(value);
  if (typeof value === "number" && !Number.isFinite(value))
    return Number.isNaN(value) ? "##NaN" : value > 0 ? "##Inf" : "##-Inf";
  if (typeof value === "object") return `[${value.map(ednValue).join(" ")}]`;
  return String(value);
}

const ednEscapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
};

function ednString(text: string): string {
  const escaped = text.replace(
    // biome-ignore lint/suspicious/noControlCharactersInRegex: these must be escaped
    /["\\\u0000-\u001f\u007f-\u009f\u2028\u2029]/g,
    (character) =>
      ednEscapes[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  return `"${escaped}"`;
}
