import { type Rule, rule } from "@octopii/common";

/**
 * Accepts the target of a machine's client. A read-only target needs no `propose()`. A state
 * machine also has `query()`, so it is recognised by `apply()`.
 */
export const aTarget: Rule = rule("a node, client or session", (value) => {
  const target = value as { query?: unknown; apply?: unknown } | null | undefined;
  return typeof target?.query === "function" && target.apply === undefined;
});
