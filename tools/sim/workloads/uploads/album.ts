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

interface Album {
  /** A value is a reference, or a text that contains one. */
  rows: Map<number, string>;
  /** References as keys. */
  covers: Set<string>;
}

const initial: Album = { rows: new Map(), covers: new Set() };

type Commands = {
  store(state: Album, input: { number: number; ref: string }): void;
  edit(state: Album, number: number): void;
};

const embed = (text: string): string => (text.startsWith("/") ? text : `/files/${text}.png`);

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
        else state.rows.set(number % rowCount, ref);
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
  return JSON.stringify(album && [[...album.rows], [...album.covers]]);
}

export const listRefs = (machine: StateMachine): Set<string> =>
  new Set(formatAlbum(machine).match(/octopii-file-[\da-f]{64}/g));

export const formatLabel = (number: number): string => String(number).padStart(labelBytes, "0");

/** One content in seven is too large for a log entry. */
export function createContent(number: number): Buffer {
  const outputLength = number % 7 === 0 ? 140_000 : 100;
  const content = createHash("shake128", { outputLength }).update(`${number}`).digest();
  content.write(formatLabel(number));
  return content;
}
