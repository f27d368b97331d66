import { isObject, type Rule, rule, withMethods } from "@octopii/common";

export const aDefinition: Rule = rule(
  "the result of defineStore()",
  (value) => isObject(value) && Array.isArray(value.onElected) && "name" in value,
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
