/** One `pnpm sim:long` run, as recorded in docs/evidence.md. */
export interface SimulationRow {
  /** For example, 2026-01-31. */
  readonly date: string;
  readonly commit: string;
  readonly profile: string;
  readonly first: number;
  readonly last: number;
  readonly operations: number;
  readonly faults: number;
  readonly failures: number;
  /** Recorded because the failure reports stay on the machine that ran the simulation. */
  readonly failedSeeds: readonly number[];
  readonly hash: string;
  /** The duration and the Node.js version. */
  readonly took: string;
}

/** The header row that identifies the table of simulation runs. */
const heading =
  "| date | commit | profile | seeds | operations | faults | failures | hash | took |";

/**
 * Parses the table of simulation runs.
 * @throws if the document has no such table.
 */
export function parseSimulationRows(document: string): SimulationRow[] {
  return tableLines(document).map((line) => {
    const [date = "", commit = "", profile = "", range = "", ...rest] = line
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.trim());
    const [first = 0, last = 0] = range.split("–").map(Number);
    const [operations = 0, faults = 0] = rest
      .slice(0, 2)
      .map((cell) => Number(cell.replaceAll(",", "")));
    const [failures = 0, ...failedSeeds] = rest[2]?.match(/\d+/g)?.map(Number) ?? [];
    return {
      date,
      commit,
      profile,
      first,
      last,
      operations,
      faults,
      failures,
      failedSeeds,
      hash: rest[3] ?? "",
      took: rest[4] ?? "",
    };
  });
}

/** Returns the document with `row` appended to the table. */
export function appendSimulationRow(document: string, row: SimulationRow): string {
  const lines = document.split("\n");
  const end = lines.indexOf(heading) + 2 + tableLines(document).length;
  const count = (value: number): string => value.toLocaleString("en-US");
  const cells = [
    row.date,
    row.commit,
    row.profile,
    `${row.first}–${row.last}`,
    count(row.operations),
    count(row.faults),
    row.failedSeeds.length === 0
      ? String(row.failures)
      : `${row.failures}: ${row.failedSeeds.join(", ")}`,
    row.hash,
    row.took,
  ];
  return [...lines.slice(0, end), `| ${cells.join(" | ")} |`, ...lines.slice(end)].join("\n");
}

/**
 * Returns the first seed after all recorded ranges. Profiles share one sequence, because a seed
 * produces a similar run in each of them.
 */
export function nextSeed(rows: readonly SimulationRow[]): number {
  return rows.reduce((next, row) => Math.max(next, row.last + 1), 1);
}

function tableLines(document: string): string[] {
  const lines = document.split("\n");
  const at = lines.indexOf(heading);
  if (at < 0) throw new Error(`docs/evidence.md has no table with the header ${heading}`);
  const rows = lines.slice(at + 2);
  const end = rows.findIndex((line) => !line.startsWith("|"));
  return end < 0 ? rows : rows.slice(0, end);
}
