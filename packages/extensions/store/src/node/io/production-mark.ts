import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";

const getPath = (directory: string): string => join(directory, "production");

/** Whether the rules of production apply. The mark binds cron and sudo, which drop `NODE_ENV`. */
export const isProductionDirectory = (directory: string): boolean =>
  process.env.NODE_ENV === "production" || existsSync(getPath(directory));

/** Marks the directory if this process runs in production. */
export async function markIfProduction(directory: string): Promise<void> {
  if (process.env.NODE_ENV === "production" && !existsSync(getPath(directory)))
    await writeFile(getPath(directory), "");
}
