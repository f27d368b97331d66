import type { SchemaCheck } from "@octopii/store/admin";
import { renderColumns } from "../data/row-table.js";
import { escapeText } from "../terminal/text.js";

/** A check in which the user has accepted some kinds of harm. `isSafe` ignores those. */
export type AcceptedCheck = SchemaCheck & { readonly accepted?: readonly string[] };

/** Returns the lines of a report: the tables, the findings with harm last, and the verdict. */
export function formatCheck(check: AcceptedCheck): string[] {
  const { tables, findings, isSafe, canRollBack, accepted = [] } = check;
  const showChange = (before: number, after: number): string =>
    before === after ? String(after) : `${before} -> ${after}`;
  const counts = tables.map(({ name, before, after }) => [
    escapeText(name),
    showChange(before.rows, after.rows),
    showChange(before.expiring, after.expiring),
  ]);
  const table = renderColumns([["table", "rows", "with expiry"], ...counts], [1, 2]);
  const harms = findings.filter(({ kind, isHarmful }) => isHarmful && !accepted.includes(kind));
  const lines = [...findings.filter((one) => !harms.includes(one)), ...harms].flatMap((one) => {
    const label = harms.includes(one) ? "HARM" : one.isHarmful ? "accepted" : "note";
    const examples = one.examples?.map((example) => `    ${example}`) ?? [];
    return [`${label} ${one.kind}: ${one.message}`, ...examples];
  });
  const kinds = [...new Set(harms.map(({ kind }) => kind))].join(", ");
  const safe = canRollBack ? "Safe to deploy." : "Safe to deploy, but it cannot be rolled back.";
  return [
    ...(tables.length > 0 ? table.split("\n") : []),
    ...lines.map(escapeText),
    "",
    isSafe ? safe : `Do not deploy: the check found harm (${kinds}).`,
  ];
}
