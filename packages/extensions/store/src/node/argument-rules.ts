import { type Rule, rule, withMethods } from "@octopii/common";

export const aDefinition: Rule = rule(
  "the result of defineStore()",
  (value) => Array.isArray(Object(value).onElected) && "name" in Object(value),
);
export const anEngine: Rule = withMethods(
  "an engine",
  "get",
  "range",
  "put",
  "delete",
  "restore",
  "close",
);
