import { readdir, readFile } from "node:fs/promises";
import type { SimulatedProcess, World } from "@octopii/testing";

/** Returns the paths and hexadecimal contents of a tree of real files. */
export async function snapshotDirectory(directory: string): Promise<Record<string, string>> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const pairs = entries.map(async (entry) => {
    const path = `${entry.parentPath}/${entry.name}`;
    return [path, entry.isFile() ? (await readFile(path)).toString("hex") : "a directory"] as const;
  });
  return Object.fromEntries(await Promise.all(pairs));
}

/** Like {@link snapshotDirectory}, for one directory of a simulated disk. */
export async function snapshotSimulatedDirectory(
  world: World,
  process: SimulatedProcess,
  directory: string,
): Promise<Record<string, string>> {
  const names = await world.runUntilSettled(process.fileSystem.readDirectory(directory));
  const readHex = (name: string): string =>
    Buffer.from(process.disk.readCached(`${directory}/${name}`) ?? []).toString("hex");
  return Object.fromEntries(names.map((name) => [name, readHex(name)]));
}
