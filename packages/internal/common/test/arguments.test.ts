import { expect, test } from "vitest";
import {
  aFunction,
  aNumber,
  between,
  checkArgument,
  checkDependencies,
  checkOptions,
  findOptionsError,
} from "../src/index.ts";

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  [
    'n must be a number from 0 to 1, not "0.2"',
    () => checkArgument("f()", "n", "0.2", between(0, 1)),
  ],
  [
    "not a Promise (is an await missing?)",
    () => checkArgument("f()", "g", Promise.resolve(), aFunction),
  ],
  ["not a long string", () => checkArgument("f()", "g", "secret".repeat(20), aFunction)],
  ["options must be an object, not null", () => checkOptions("f()", wrong(null), {})],
  ["such as { signal }", () => checkOptions("f()", AbortSignal.abort() as object, {})],
  [
    "options.toString is unknown; the known keys are n",
    () => checkOptions("f()", { toString: 1 } as object, { n: aNumber }),
  ],
  [
    "dependencies.logger must be a logger",
    () => checkDependencies("f()", { logger: () => undefined }),
  ],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});

test("names the method that a logger lacks", () => {
  const logger = { ...console, trace: undefined };
  expect(() => checkDependencies("open()", wrong({ logger }), {})).toThrow("but it lacks trace().");
});

test("checks inherited options, but ignores an unknown property of Object.prototype", () => {
  const find = (options: object) => findOptionsError("f()", options, { n: aNumber })?.message;
  const all = [{ n: 1 }, { added: 1 }, Object.create({ n: "1" }), Object.create({ typo: 1 })];
  Object.assign(Object.prototype, { added: 1 });
  try {
    expect(all.map(find)).toEqual([
      undefined,
      expect.stringContaining("options.added is unknown"),
      expect.stringContaining("options.n must be"),
      expect.stringContaining("options.typo is unknown"),
    ]);
  } finally {
    Reflect.deleteProperty(Object.prototype, "added");
  }
});
