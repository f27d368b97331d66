import type { MemberStatus, NodeStatus } from "@octopii/core";
import { renderColumns } from "../data/row-table.ts";
import type { NodeReport } from "../dev/node-process.ts";
import {
  formatSize,
  measureWidth,
  type Paint,
  plain,
  type Tone,
  truncate,
} from "../terminal/text.ts";

/** One row of the status table. */
export type NodeRow = Pick<NodeReport, "address" | "pid" | "status"> & {
  /**
   * `rejected` also covers a running node with which authentication failed. `non-member` is a
   * running node that is not in the cluster's membership. A `full` node has reached `maxClients`.
   */
  readonly state: NodeReport["state"] | "non-member" | "full";
  /** Null if the node did not respond and no member has its address. */
  readonly id: number | null;
  /** Set for a voter that did not reach the leader's commit index in time. */
  readonly isLagging?: boolean;
  /** Why this client could not query the node. */
  readonly error?: string | null;
  /** The error that `error` describes. */
  readonly cause?: unknown;
};

interface Cell {
  readonly text: string;
  readonly tone?: Tone;
}

interface Column {
  readonly title: string;
  readonly numeric?: true;
  readonly cell: (row: NodeRow, rows: readonly NodeRow[]) => Cell;
}

const nothing: Cell = { text: "-", tone: "quiet" };

const columns: readonly Column[] = [
  { title: "node", numeric: true, cell: ({ id }) => numberCell(id) },
  { title: "role", cell: roleCell },
  { title: "term", numeric: true, cell: ({ status }) => numberCell(status?.term) },
  {
    title: "commit",
    numeric: true,
    cell: ({ status }) => numberCell(status?.commitIndex),
  },
  {
    title: "applied",
    numeric: true,
    cell: ({ status }) => numberCell(status?.appliedIndex),
  },
  { title: "lag", numeric: true, cell: lagCell },
  { title: "size", numeric: true, cell: sizeCell },
  { title: "address", cell: (row) => ({ text: getAddress(row) }) },
  { title: "pid", numeric: true, cell: ({ pid }) => numberCell(pid) },
  { title: "state", cell: stateCell },
];

/** The columns to omit. The table uses the first choice with which it fits the terminal. */
const omissions: readonly string[][] = [[], ["size"], ["pid"], ["pid", "size"], ["pid", "address"]];
const optionalTitles = omissions.flat();

/** Renders the status table, header first, with no line wider than `width`. */
export function renderTable(rows: readonly NodeRow[], width: number, paint: Paint): string[] {
  const known = columns.filter(
    ({ title, cell }) =>
      !optionalTitles.includes(title) || rows.some((row) => cell(row, rows) !== nothing),
  );
  for (const omitted of [...omissions, optionalTitles]) {
    const shown = known.filter(({ title }) => !omitted.includes(title));
    for (const gap of ["  ", " "]) {
      const lines = layOut(shown, rows, gap, paint);
      if (lines.every((line) => measureWidth(line) <= width)) return lines;
    }
  }
  const narrow = columns.filter(({ title }) => !optionalTitles.includes(title));
  return layOut(narrow, rows, " ", plain).map((line) => truncate(line, width));
}

/** Prefers the node's own address, because the queried one may be a name for all replicas. */
export function getAddress({ address, status }: NodeRow): string {
  return status?.address ?? address;
}

/** Renders one line for each alarm of each node. */
export function renderAlarms(rows: readonly NodeRow[], paint: Paint): string[] {
  return rows.flatMap(({ id, status }) =>
    (status?.alarms ?? []).map(
      ({ type, message }) => `${paint("bad", `Alarm ${type} on node ${id}:`)} ${message}`,
    ),
  );
}

/** Returns the row of the leader with the highest term, if there is a leader. */
export function findLeader<Row extends Pick<NodeRow, "status">>(
  rows: readonly Row[],
): Row | undefined {
  const leaders = rows.filter(({ status }) => status?.role === "leader");
  return leaders.sort((a, b) => (b.status?.term ?? 0) - (a.status?.term ?? 0))[0];
}

export const listStatuses = (rows: readonly Pick<NodeRow, "status">[]): NodeStatus[] =>
  rows.flatMap(({ status }) => status ?? []);

/** Returns the status of the newest leader, or else of the node with the highest applied index. */
export function findNewestStatus(rows: readonly Pick<NodeRow, "status">[]): NodeStatus | undefined {
  const [furthest] = listStatuses(rows).sort((a, b) => b.appliedIndex - a.appliedIndex);
  return findLeader(rows)?.status ?? furthest;
}

export const listNewestMembers = (
  rows: readonly Pick<NodeRow, "status">[],
): readonly MemberStatus[] => findNewestStatus(rows)?.members ?? [];

export const isStalled = ({ alarms }: NodeStatus): boolean =>
  alarms.some(({ type }) => type === "stalled");

type Membership = MemberStatus["membership"];

/** Returns a node's membership in the newest configuration, or null if it is not listed there. */
export function findMembership(row: NodeRow, rows: readonly NodeRow[]): Membership | null {
  return listNewestMembers(rows).find(({ id }) => id === row.id)?.membership ?? null;
}

/** Lists the members of one kind in the newest configuration, including those that have no row. */
export function listMemberIds(rows: readonly NodeRow[], membership: Membership): number[] {
  return listNewestMembers(rows)
    .filter((member) => member.membership === membership)
    .map(({ id }) => id);
}

/** Returns how many committed entries a node has not applied, or null if that is unknown. */
export function getLag({ status }: NodeRow, rows: readonly NodeRow[]): number | null {
  const leader = findLeader(rows)?.status;
  return status && leader ? Math.max(0, leader.commitIndex - status.appliedIndex) : null;
}

function layOut(
  shown: readonly Column[],
  rows: readonly NodeRow[],
  gap: string,
  paint: Paint,
): string[] {
  const cells = rows.map((row) => shown.map(({ cell }) => cell(row, rows)));
  const head = shown.map(({ title }): Cell => ({ text: title, tone: "quiet" }));
  const painted = [head, ...cells].map((line) =>
    line.map(({ text, tone }) => (tone === undefined ? text : paint(tone, text))),
  );
  const numeric = shown.flatMap((column, at) => (column.numeric ? at : []));
  const lines = renderColumns(painted, numeric, gap).trimEnd().split("\n");
  return lines.map((line) => ` ${line}`);
}

function numberCell(value: number | null | undefined): Cell {
  return typeof value === "number" ? { text: String(value) } : nothing;
}

function roleCell(row: NodeRow, rows: readonly NodeRow[]): Cell {
  if (row.status === null) return nothing;
  const { role } = row.status;
  const membership = findMembership(row, rows);
  if (role === "follower" && (membership === "learner" || membership === "leaving"))
    return { text: membership, tone: "warning" };
  if (role === "leader") return { text: role, tone: "good" };
  if (role === "stopped") return { text: role, tone: "bad" };
  return role === "follower" ? { text: role } : { text: role, tone: "warning" };
}

function lagCell(row: NodeRow, rows: readonly NodeRow[]): Cell {
  const lag = getLag(row, rows);
  return lag ? { text: String(lag), tone: "warning" } : numberCell(lag);
}

function sizeCell({ status }: NodeRow): Cell {
  return status?.disk ? { text: formatSize(status.disk.directoryBytes) } : nothing;
}

function stateCell({ state, status }: NodeRow): Cell {
  if (status?.halted) return { text: `halted at ${status.halted.index}`, tone: "bad" };
  if (status?.isRecovering) return { text: "recovering", tone: "bad" };
  if (status && isStalled(status)) return { text: "stalled", tone: "bad" };
  if (status?.files?.isComplete === false)
    return status.files.missingCount > 0
      ? { text: "lacks files", tone: "bad" }
      : { text: "checking files", tone: "warning" };
  if (status?.alarms.length) return { text: "alarm", tone: "bad" };
  if (state === "up")
    return status === null
      ? { text: "unresponsive", tone: "warning" }
      : { text: "up", tone: "good" };
  if (state === "starting" || state === "stopping") return { text: state, tone: "warning" };
  return { text: state, tone: state === "down" || state === "stopped" ? "quiet" : "bad" };
}
