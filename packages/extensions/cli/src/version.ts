import { readFileSync } from "node:fs";

/** Returns the CLI's version. This file is one folder below `package.json`, as the bundle is. */
export function readVersion(): string {
  const manifest = readFileSync(new URL("../package.json", import.meta.url), "utf8");
  return (JSON.parse(manifest) as { version: string }).version;
}
