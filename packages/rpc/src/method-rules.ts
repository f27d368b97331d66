import { type Rule, rule } from "@octopii/common";
import type { Method, OneWayMethod, StreamMethod } from "./method.js";

const isStreamMethod = (value: unknown): boolean =>
  (value as StreamMethod<unknown, unknown> | null)?.streaming === true;

/** Accepts the method of a streaming call. */
export const aStreamMethod: Rule = rule("the result of defineStream()", isStreamMethod);

/** Accepts the method of a call with one request and one response. */
export const aUnaryMethod: Rule = rule(
  "the result of defineMethod()",
  (value) =>
    (value as Method<unknown, unknown> | null)?.request !== undefined && !isStreamMethod(value),
);

/** Accepts the method of a one-way message. */
export const aOneWayMethod: Rule = rule(
  "the result of defineOneWay()",
  (value) => (value as OneWayMethod<unknown> | null)?.message !== undefined,
);
