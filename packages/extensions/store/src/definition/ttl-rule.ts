import { type Rule, rule } from "@octopii/common";

export const aTtl: Rule = rule(
  "a positive number of milliseconds, or Infinity",
  (value) => typeof value === "number" && value > 0,
);
