import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";

/** Which code has run: what a seed means depends on it. */
export interface Origin {
  /** Null for a program that was taken out of its package. */
  readonly version: string | null;
  /** Ends in `-dirty` if files were changed since. Null for an installed package, of which the version says all. */
  readonly commit: string | null;
  readonly node: string;
}

/** @param program - two directories below the root of its package. */
export function originOf(program: URL): Origin {
  const root = new URL("../../", program);
  const path = new URL("package.json", root);
  const manifest: { name?: string; version?: string } = existsSync(path)
    ? JSON.parse(readFileSync(path, "utf8"))
    : {};
  if (manifest.name !== "@octopii/simulator")
    return { version: null, commit: null, node: process.version };
  // The repository around an installed package is somebody else's.
  const commit = root.pathname.includes("/node_modules/") ? null : commitAt(root);
  return { version: manifest.version ?? null, commit, node: process.version };
}

function commitAt(cwd: URL): string | null {
  const args = ["describe", "--always", "--dirty", "--abbrev=40", "--exclude=*"];
  const { status, stdout } = spawnSync("git", args, { cwd, encoding: "utf8", timeout: 10_000 });
  return status === 0 ? stdout.trim() : null;
}

/** The same in a line. */
export function describeOrigin({ version, commit, node }: Origin): string {
  return `@octopii/simulator ${version ?? "of unknown version"}${commit === null ? "" : `, commit ${commit}`}, Node.js ${node}`;
}
