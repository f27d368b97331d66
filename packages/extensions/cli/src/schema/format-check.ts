import type { SchemaCheck } from "@octopii/store/admin";
import { renderColumns } from "../data/row-table.ts";
import { escapeText } from "../terminal/text.ts";

/** A check in which the user has accepted some findings by name. `isSafe` ignores those. */
export type AcceptedCheck = SchemaCheck & { readonly accepted: readonly string[] };

/** Applies the accepted names. A name without a subject means that the code cannot serve at all. */
export function acceptFindings(check: SchemaCheck, names: readonly string[]): AcceptedCheck {
  const accepted = names.filter((name) => name.includes(":"));
  const isSafe = check.findings.every((one) => !one.isHarmful || accepted.includes(one.name));
  return { ...check, isSafe, accepted };
}

/** Returns the lines of a report: the tables, the findings with harm last, and the verdict. */
export function formatCheck(check: AcceptedCheck): string[] {
  const { tables, findings, isSafe, migration, accepted } = check;
  const showChange = (before: number, after: number): string =>
    before === after ? String(after) : `${before} -> ${after}`;
  const counts = tables.map(({ name, before, after }) => [
    escapeText(name),
    showChange(before.rows, after.rows),
    showChange(before.expiring, after.expiring),
  ]);
  const table = renderColumns([["table", "rows", "with expiry"], ...counts], [1, 2]);
  const harms = findings.filter(({ name, isHarmful }) => isHarmful && !accepted.includes(name));
  const lines = [...findings.filter((one) => !harms.includes(one)), ...harms].flatMap((one) => {
    const label = harms.includes(one) ? "HARM" : one.isHarmful ? "accepted" : "note";
    const examples = one.examples?.map((example) => `    ${example}`) ?? [];
    return [`${label} ${one.name}: ${one.message}`, ...examples];
  });
  const names = escapeText([...new Set(harms.map(({ name }) => name))].join(" "));
  const safe = `Safe to deploy${migration === null ? "" : ", but it cannot be rolled back"}.`;
  return [
    ...(tables.length > 0 ? table.split("\n") : []),
    ...lines.map(escapeText),
    "",
    "Not checked: what the handlers do, and rows that are written after the copy.",
    isSafe ? safe : `Do not deploy: the check found harm (${names}).`,
  ];
}
