import { createHash } from "node:crypto";
import {
  defineStateMachine,
  Rejection,
  type StateMachine,
  type StateMachineDefinition,
} from "../../../../packages/core/src/index.ts";
import { labelBytes } from "../list-copies.ts";
import { readState } from "../typed/read-state.ts";

/** Far shorter than a run, so that commands race with the deletes. */
export const graceMs = 300;
const rowCount = 12;
export const refPrefix = "octopii-file-";

/** A reference, or a text or bytes that contain one. */
type Row = string | Uint8Array;

interface Album {
  rows: Map<number, Row>;
  /** References as keys. */
  covers: Set<string>;
}

const initial: Album = { rows: new Map(), covers: new Set() };

type Commands = {
  store(state: Album, input: { number: number; ref: string }): void;
  edit(state: Album, number: number): void;
  quote: { allowMissingFiles: true; run(state: Album, number: number): void };
};

/** No upload has a reference that starts like this. */
const deadPrefix = `${refPrefix}${"0".repeat(32)}`;

const toText = (row: Row): string =>
  typeof row === "string" ? row : Buffer.from(row).toString("latin1");

/** Moves a reference into a text, and from there into bytes that are not UTF-8, and back. */
function embed(row: Row): Row {
  if (typeof row !== "string") return toText(row).slice(1);
  return row.startsWith("/") ? Buffer.from(`\xff${row}`, "latin1") : `/files/${row}.png`;
}

const hide = (row: Row, times: number): Row => (times === 0 ? row : hide(embed(row), times - 1));

/** Version 2 has a migration that drops some references, and rewrites the others. */
export const defineAlbum = (version: number): StateMachineDefinition<Commands, object> =>
  defineStateMachine({
    name: "album",
    version,
    minCallerVersion: 1,
    files: { graceMs },
    migrations: version === 1 ? {} : { 2: { from: initial, run: migrate } },
    state: initial,
    commands: {
      store(state: Album, { number, ref }: { number: number; ref: string }) {
        if (number % 8 === 1) state.covers = new Set([ref]);
        else state.rows.set(number % rowCount, hide(ref, number % 5));
        if (number % 8 === 3) throw new Rejection("Refused after the write.");
      },
      edit({ rows }: Album, number: number) {
        const id = Math.floor(number / 4) % rowCount;
        const text = rows.get(id);
        if (text === undefined) return;
        if (number % 4 >= 2) rows.delete(id);
        if (number % 4 === 0) rows.set(id, embed(text));
        else if (number % 4 < 3) rows.set((id + 5) % rowCount, text);
      },
      // Each `edit` must then be able to move and rewrite this row, under any later leader.
      quote: {
        allowMissingFiles: true,
        run({ rows }: Album, number: number) {
          const row = rows.get(number % rowCount) ?? "";
          const [own] = toText(row).replace("\xff", "").split("#");
          rows.set(number % rowCount, `${own}#${deadPrefix}${`${number}`.padStart(32, "0")}`);
        },
      },
    },
    queries: {},
  });

function migrate({ rows }: Album): void {
  for (const [id, text] of [...rows])
    if (id % 3 === 0) rows.delete(id);
    else rows.set(id, embed(text));
}

export function formatAlbum(machine: StateMachine): string {
  const album = readState(machine) as Album | null;
  return JSON.stringify(
    album && [[...album.rows].map(([id, row]) => [id, toText(row)]), [...album.covers]],
  );
}

/** Returns the references that must have a file. */
export function listRefs(machine: StateMachine): Set<string> {
  const refs = formatAlbum(machine).match(/octopii-file-[\da-f]{64}/g) ?? [];
  return new Set(refs.filter((ref) => !ref.startsWith(deadPrefix)));
}

export const formatLabel = (number: number): string => String(number).padStart(labelBytes, "0");

/** One content in seven is too large for a log entry. */
export function createContent(number: number): Buffer {
  const outputLength = number % 7 === 0 ? 140_000 : 100;
  const content = createHash("shake128", { outputLength }).update(`${number}`).digest();
  content.write(formatLabel(number));
  return content;
}
