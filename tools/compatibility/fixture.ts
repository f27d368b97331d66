/** Reads and writes the recorded fixtures, which are in `fixtures/VERSION/FORMAT`. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { listFiles } from "../shared/files.js";
import { repositoryRoot } from "../shared/root.js";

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

export const encodeText = (text: string): Uint8Array => new TextEncoder().encode(text);
export const decodeText = (bytes: Uint8Array | null | undefined): string =>
  Buffer.from(bytes ?? []).toString();

export function readFiles(directory: string): Files {
  const paths = listFiles(directory, ".", () => true);
  return new Map(paths.map((path) => [path, new Uint8Array(readFileSync(join(directory, path)))]));
}

export function writeFiles(directory: string, files: Files): void {
  for (const [path, bytes] of files) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), bytes);
  }
}

/** Lists the recorded versions, each with the names of its formats. */
export function listVersions(): [version: string, formats: string[]][] {
  return readdirSync(fixturesDirectory).map((version) => [
    version,
    readdirSync(join(fixturesDirectory, version)).sort(),
  ]);
}

/** Records all formats in a new directory. Writes nothing if one of them fails to read back. */
export async function recordVersion(
  directory: string,
  formats: Readonly<Record<string, Format>>,
): Promise<void> {
  if (existsSync(directory))
    throw new Error(`${directory} exists. Fixtures never change; record a new version instead.`);
  const recorded = new Map<string, Files>();
  for (const [name, format] of Object.entries(formats)) {
    const files = await format.record();
    await format.verify(files);
    recorded.set(name, files);
  }
  for (const [name, files] of recorded) writeFiles(join(directory, name), files);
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
