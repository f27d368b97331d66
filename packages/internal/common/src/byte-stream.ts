import { isObject } from "./is-object.js";
import { type Rule, rule } from "./options.js";

/** The members of Node.js and web streams that plain async iterables lack. */
interface StreamMethods {
  on?(event: "error", listener: () => void): unknown;
  destroy?(): unknown;
  cancel?(): Promise<void>;
}

const ignore = (): void => undefined;

/** Accepts an async iterable, which includes Node.js and web streams. */
export const anAsyncIterable: Rule = /* @__PURE__ */ rule(
  "an async iterable, such as a readable stream",
  (value) => isObject(value) && typeof value[Symbol.asyncIterator] === "function",
);

/**
 * Runs `use`, then destroys `stream` if it is a Node.js stream or an unlocked web stream. An
 * `error` event before the first read does not crash the process; the read reports it instead.
 */
export async function withStream<Value>(stream: object, use: () => Promise<Value>): Promise<Value> {
  const methods: StreamMethods = stream;
  methods.on?.("error", ignore);
  try {
    return await use();
  } finally {
    methods.destroy?.();
    if (stream instanceof ReadableStream) methods.cancel?.().catch(ignore);
  }
}
