import { type Rule, rule } from "@octopii/common";

const hasArray = (value: unknown, key: string): boolean => Array.isArray(Object(value)[key]);

export const aConfiguration: Rule = rule(
  "a configuration with the keys of emptyConfiguration",
  (value) =>
    ["voters", "votersOutgoing", "learners", "learnersNext"].every((key) => hasArray(value, key)),
);
export const aChange: Rule = rule("an object with a transition and changes", (value) =>
  hasArray(value, "changes"),
);
export const aMembership: Rule = rule("a membership, such as emptyMembership", (value) =>
  aConfiguration.accepts(Object(value).configuration),
);
