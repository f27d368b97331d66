import type { JobContext, Times } from "./job.ts";
import { buildIndex, exportUsers, importUsers, returnUsers, updateUsers } from "./store-jobs.ts";
import { migrateTypedRows, setTypedRows } from "./typed-jobs.ts";

interface Job {
  /** Starts a node, and measures it and the peer once. */
  readonly run: (context: JobContext) => Promise<Times>;
  readonly peer: string;
  readonly goalRatio: number;
}

const sqlite = `SQLite ${process.versions.sqlite}`;

export const jobs: Readonly<Record<string, Job>> = {
  import: { run: importUsers, peer: "the store's commands", goalRatio: 2 },
  export: { run: exportUsers, peer: sqlite, goalRatio: 4 },
  "build-index": { run: buildIndex, peer: sqlite, goalRatio: 8 },
  "return-1000": { run: returnUsers, peer: sqlite, goalRatio: 4 },
  "update-1000": { run: updateUsers, peer: sqlite, goalRatio: 4 },
  "typed-migration": { run: migrateTypedRows, peer: "plain JavaScript", goalRatio: 12 },
  "typed-set-1000": { run: setTypedRows, peer: "plain JavaScript", goalRatio: 15 },
};
