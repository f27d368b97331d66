/**
 * `upload.ts DIRECTORY`: publishes the tarballs that `packRelease()` wrote, except for the versions
 * that the registry has.
 *
 * Any code in the workflow's `publish` job can publish, so that job installs no dependencies and
 * runs this file with Node.js alone. It must therefore import only Node.js's own modules.
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";

/** An entry of `tarballs.json`. */
export interface Tarball {
  /** `NAME@VERSION`. */
  readonly id: string;
  readonly file: string;
  /** The commit that was packed. The tarball's manifest has the same field. */
  readonly gitHead: string;
}

function fail(problem: string): never {
  console.error(`${problem}\nFix the cause and run this again. It skips the published packages.`);
  process.exit(1);
}

function isPublished({ id, gitHead }: Tarball): boolean {
  const args = ["view", "--json", "--", id, "version", "gitHead"];
  const { status, stdout, stderr, error } = spawnSync("npm", args, { encoding: "utf8" });
  if (error !== undefined) fail(`Cannot run npm: ${error.message}`);
  if (stdout.includes('"E404"')) return false;
  if (status !== 0) fail(`Cannot look up ${id}:\n${stderr}`);
  if (stdout.trim() === "") return false;
  // The packages of one version share internal code, so all of them must come from one commit.
  if (!stdout.includes(gitHead))
    fail(
      `${id} was published from another commit than ${gitHead}:\n${stdout}` +
        "Move the tag back to that commit, or release a new version.",
    );
  return true;
}

const directory = process.argv[2] ?? ".";
const tarballs: Tarball[] = JSON.parse(readFileSync(resolve(directory, "tarballs.json"), "utf8"));
// All lookups come first, because npm remembers the second factor for only five minutes.
const missing = tarballs.filter((tarball) => !isPublished(tarball));
for (const { id, file } of missing) {
  const args = ["publish", "--ignore-scripts", resolve(directory, file)];
  const { status } = spawnSync("npm", args, { stdio: "inherit" });
  if (status !== 0) fail(`Publishing ${id} failed with npm's error above.`);
}
console.log(`Published: ${missing.length}. Already there: ${tarballs.length - missing.length}.`);
