import { readdirSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { inputError } from "../errors.ts";

const pollMs = 250;
const maxEntries = 10_000;
const sourceFile = /\.([cm]?[jt]sx?|json)$/;

/**
 * Calls `onSave` when source files under a directory have changed and then stayed the same for one
 * poll. Polling also works on a container's mounts, and with editors that replace the file.
 * @param dataDirectory - Is skipped, because each deploy rewrites JSON files in it.
 * @returns A function that stops watching.
 * @throws `OCTOPII_CLI_INVALID_INPUT` if the directory is missing or too large.
 */
export function watchSources(
  directory: string,
  dataDirectory: string,
  onSave: () => void,
): () => void {
  let reported: string;
  try {
    reported = describeSources(directory, dataDirectory);
  } catch (cause) {
    const message = `Cannot watch ${directory}: ${(cause as Error).message}. Pass the directory of your source files to --watch.`;
    throw inputError(message, { cause });
  }
  let previous = reported;
  const timer = setInterval(() => {
    let current: string;
    try {
      current = describeSources(directory, dataDirectory);
    } catch {
      // A checkout can remove a directory during the scan. The next poll sees the result.
      return;
    }
    if (current === previous && current !== reported) {
      reported = current;
      onSave();
    }
    previous = current;
  }, pollMs);
  return () => clearInterval(timer);
}

/** Lists the size and change time of each source file, except in hidden and installed folders. */
function describeSources(root: string, dataDirectory: string): string {
  const directories = [root];
  const lines: string[] = [];
  let count = 0;
  for (const directory of directories) {
    if (resolve(directory) === resolve(dataDirectory)) continue;
    for (const entry of readdirSync(directory, { withFileTypes: true })) {
      if (++count > maxEntries) throw new Error(`it has more than ${maxEntries} files`);
      if (entry.name.startsWith(".") || entry.name === "node_modules") continue;
      const path = join(directory, entry.name);
      if (entry.isDirectory()) directories.push(path);
      else if (sourceFile.test(entry.name)) {
        const stats = statSync(path, { throwIfNoEntry: false });
        lines.push(`${path} ${stats?.size} ${stats?.ctimeMs}`);
      }
    }
  }
  return lines.join("\n");
}
