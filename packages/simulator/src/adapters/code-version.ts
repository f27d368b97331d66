import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";

/** Identifies the code that ran. A seed reproduces a run only on the same code. */
export interface CodeVersion {
  /** Null if the program runs outside its package. */
  readonly version: string | null;
  /** Ends in `-dirty` if there are uncommitted changes. Null for an installed package. */
  readonly commit: string | null;
  readonly node: string;
}

/**
 * Looks up the package version and Git commit of the running simulator.
 * @param program - the entry file, such as `dist/adapters/sim-program.js` in the package.
 */
export function getCodeVersion(program: URL): CodeVersion {
  const root = new URL("../../", program);
  const path = new URL("package.json", root);
  const manifest: { name?: string; version?: string } = existsSync(path)
    ? JSON.parse(readFileSync(path, "utf8"))
    : {};
  if (manifest.name !== "@octopii/simulator")
    return { version: null, commit: null, node: process.version };
  // A Git repository around an installed package belongs to the user's project.
  const commit = root.pathname.includes("/node_modules/") ? null : getCommit(root);
  return { version: manifest.version ?? null, commit, node: process.version };
}

function getCommit(cwd: URL): string | null {
  const args = ["describe", "--always", "--dirty", "--abbrev=40", "--exclude=*"];
  const { status, stdout } = spawnSync("git", args, { cwd, encoding: "utf8", timeout: 10_000 });
  return status === 0 ? stdout.trim() : null;
}

/** Formats the version as one line. */
export function describeCodeVersion({ version, commit, node }: CodeVersion): string {
  return `@octopii/simulator ${version ?? "of unknown version"}${commit === null ? "" : `, commit ${commit}`}, Node.js ${node}`;
}
