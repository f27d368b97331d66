import { type Rule, rule } from "@octopii/common";
import type { Method, OneWayMethod } from "./method.js";

/** Accepts what identifies the method of a call. */
export const aMethod: Rule = rule(
  "a name or the result of defineMethod()",
  (value) =>
    typeof value === "string" || (value as Method<unknown, unknown> | null)?.request !== undefined,
);

/** Accepts what identifies the method of a one-way message. */
export const aOneWayMethod: Rule = rule(
  "a name or the result of defineOneWay()",
  (value) =>
    typeof value === "string" || (value as OneWayMethod<unknown> | null)?.message !== undefined,
);
