import { existsSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { isDirectoryLocked } from "@octopii/system";
import { failedError, usageError } from "../errors.js";

const root = ".octopii";

/**
 * Finds the node that runs for the project in the working directory. It goes by the locks, because
 * the files of a stopped or copied project may name the ports and certificates of another one.
 * @returns The data directory of a single node. Undefined if `octopii dev` runs here, or if the
 *   project has no data.
 * @throws if several single nodes run, or if the project has data and no node runs.
 */
export async function findProjectNode(): Promise<string | undefined> {
  const configured = process.env.OCTOPII_DIRECTORY?.trim();
  if (configured) return configured;
  if (await isDirectoryLocked(join(root, "dev"))) return undefined;
  const directories = (existsSync(root) ? readdirSync(root) : []).map((name) => join(root, name));
  const running: string[] = [];
  for (const directory of directories)
    if (await isDirectoryLocked(join(directory, "log"))) running.push(directory);
  if (running.length > 1)
    throw usageError(`Several nodes run here: ${running.join(", ")}. Choose one with --directory`);
  const hasData = (directory: string): boolean =>
    ["log", "client.json"].some((name) => existsSync(join(directory, name)));
  if (running.length > 0 || !directories.some(hasData)) return running[0];
  throw failedError(
    `No node is running in ${resolve(root)}. Start the application or "octopii dev".`,
  );
}
