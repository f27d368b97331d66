import { getErrorCode } from "@octopii/common";
import type { File, FileSystem, OpenOptions } from "@octopii/interfaces";
import { type Engine, memoryEngine } from "@octopii/store";
import { sometimes } from "../io/current-run.ts";
import { hashBytes } from "../oracles/entry-hash.ts";

interface Commit {
  rows: ReadonlyMap<string, Uint8Array>;
  readonly checkpoint: Uint8Array;
}

/** Every commit that the engines of one run have attempted, by name. */
export type Commits = Map<string, Commit>;

/**
 * Models an engine that keeps its rows on disk. A file names the last commit, whose rows are in
 * `commits`. Crashes, disk errors and old backups therefore decide which rows a restart finds.
 */
export function persistentEngine(files: FileSystem, commits: Commits): Engine {
  const memory = memoryEngine();
  /** The rows of `memory`, in a form that a commit can copy cheaply. */
  let rows = new Map<string, Uint8Array>();
  let directory = "";
  let last: Commit | undefined;
  const open = async (path: string): Promise<Uint8Array | null> => {
    directory = path;
    // A corrupt file names no commit, as if the operator had deleted it.
    last = commits.get(await readName(files, directory));
    rows = new Map(last?.rows);
    await memory.restore(listRows(rows));
    if (last?.checkpoint.length) sometimes("engine reopened");
    return last?.checkpoint ?? null;
  };
  const persist = async (checkpoint: Uint8Array): Promise<void> => {
    const name = `${commits.size} ${hashBytes(checkpoint)}`;
    const commit = { rows: new Map(rows), checkpoint };
    commits.set(name, commit);
    await writeName(files, directory, name);
    last = commit;
  };
  return {
    ...memory,
    put(key, value) {
      memory.put(key, value);
      rows.set(key, new Uint8Array(value));
    },
    delete(key) {
      memory.delete(key);
      rows.delete(key);
    },
    // A restore writes to disk directly, so the stored checkpoint no longer describes the rows.
    async restore(batches) {
      if (last !== undefined) last.rows = new Map();
      await memory.restore(batches);
      rows = new Map(memory.range("", "\xff", false));
      if (last !== undefined) last.rows = new Map(rows);
    },
    persistence: { open, persist, close: async () => undefined },
  };
}

async function* listRows(rows: Commit["rows"]): AsyncGenerator<[string, Uint8Array][]> {
  yield [...rows].sort(([a], [b]) => (a < b ? -1 : 1));
}

async function readName(files: FileSystem, directory: string): Promise<string> {
  const buffer = new Uint8Array(64);
  try {
    const length = await withFile(files, `${directory}/commit`, "read", (file) =>
      file.read(buffer, 0),
    );
    // The previous process may have died before its rename was durable.
    await syncDirectories(files, directory);
    return new TextDecoder().decode(buffer.subarray(0, length));
  } catch (error) {
    if (getErrorCode(error) === "ENOENT") return "";
    throw error;
  }
}

async function writeName(files: FileSystem, directory: string, name: string): Promise<void> {
  const temporary = `${directory}/${name}`;
  await files.makeDirectory(directory);
  await withFile(files, temporary, "create", async (file) => {
    await file.write([new TextEncoder().encode(name)], 0);
    await file.sync();
  });
  await files.rename(temporary, `${directory}/commit`);
  await syncDirectories(files, directory);
}

async function syncDirectories(files: FileSystem, directory: string): Promise<void> {
  await files.syncDirectory(directory);
  await files.syncDirectory(directory.slice(0, directory.lastIndexOf("/")));
}

async function withFile<Result>(
  files: FileSystem,
  path: string,
  mode: OpenOptions["mode"],
  use: (file: File) => Promise<Result>,
): Promise<Result> {
  const file = await files.open(path, { mode });
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}
