/** Reads and writes the recorded fixtures, which are in `fixtures/COMMIT/FORMAT`. */
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { listFiles, writeFiles } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";

/** The contents of files, by relative path. */
export type Files = ReadonlyMap<string, Uint8Array>;

/** Something that Octopii stores or sends. */
export interface Format {
  /** Produces a fixture with the current code. */
  record(): Promise<Files>;
  /** Rejects unless the current code understands the fixture. */
  verify(files: Files): Promise<void>;
}

export const fixturesDirectory = join(repositoryRoot, "tools/compatibility/fixtures");
export const checksumsFile = "checksums.json";

export const encodeText = (text: string): Uint8Array => new TextEncoder().encode(text);
export const decodeText = (bytes: Uint8Array | null | undefined): string =>
  Buffer.from(bytes ?? []).toString();

export function readFiles(directory: string): Files {
  const paths = listFiles(directory, ".", () => true);
  return new Map(paths.map((path) => [path, new Uint8Array(readFileSync(join(directory, path)))]));
}

export const readFixture = (path: string): Files => readFiles(join(fixturesDirectory, path));

/** Returns a SHA-256 of the names and contents of all files in a directory. */
export function hashFiles(directory: string): string {
  const hash = createHash("sha256");
  const files = readFiles(directory);
  for (const path of [...files.keys()].sort()) {
    const bytes = files.get(path) as Uint8Array;
    hash.update(`${path}\0${bytes.length}\0`).update(bytes);
  }
  return hash.digest("hex");
}

/** Returns the checksum that each release's folder had when it was recorded, oldest first. */
export const readChecksums = (root: string = fixturesDirectory): Record<string, string> =>
  JSON.parse(readFileSync(join(root, checksumsFile), "utf8"));

/** Records all formats in a new folder. Writes nothing if one of them fails to read back. */
export async function recordRelease(
  commit: string,
  formats: Readonly<Record<string, Format>>,
  root: string = fixturesDirectory,
): Promise<void> {
  const directory = join(root, commit);
  const checksums = readChecksums(root);
  if (existsSync(directory) || commit in checksums)
    throw new Error(`${commit} is recorded. Fixtures never change; record a later commit instead.`);
  const recorded = new Map<string, Files>();
  for (const [name, format] of Object.entries(formats)) {
    const files = await format.record();
    await format.verify(files);
    recorded.set(name, files);
  }
  for (const [name, files] of recorded) writeFiles(join(directory, name), files);
  checksums[commit] = hashFiles(directory);
  writeFileSync(join(root, checksumsFile), `${JSON.stringify(checksums, null, 2)}\n`);
}

/** Stores named messages as one text file, with a name and hexadecimal bytes on each line. */
export function packMessages(messages: Files): Files {
  const lines = [...messages].map(
    ([name, bytes]) => `${name}\t${Buffer.from(bytes).toString("hex")}\n`,
  );
  return new Map([["messages.txt", encodeText(lines.join(""))]]);
}

export function unpackMessages(files: Files): Files {
  const lines = decodeText(files.get("messages.txt")).matchAll(/^(.+)\t(.*)$/gm);
  const messages = new Map(
    [...lines].map(([, name = "", hex = ""]) => [name, new Uint8Array(Buffer.from(hex, "hex"))]),
  );
  if (messages.size === 0) throw new Error("messages.txt is missing or empty.");
  return messages;
}
