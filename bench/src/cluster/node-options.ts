import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { StartOptions } from "@octopii/store";

/** Converts the CLI's `config.json` in `directory` to the options of `startNode`. */
export function readNodeOptions(directory: string): StartOptions & { readonly id: number } {
  const config = readFileSync(join(directory, "config.json"), "utf8");
  const { certificate, privateKey, authorities, ...options } = JSON.parse(config);
  return { ...options, certificates: directory };
}
