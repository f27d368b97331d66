import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../shared/root.ts";
import { runStep } from "../shared/run.ts";

const directory = join(repositoryRoot, ".cache", "release-tools");
const platform = `${process.platform}-${process.arch}`;
const nodePackage = platform === "darwin-arm64" ? `node-bin-${platform}` : `node-${platform}`;

/** The first is the oldest release that `engines` allows. */
export const nodeVersions = ["26.0.0", "26.15.1"] as const;
export type NodeVersion = (typeof nodeVersions)[number];

/** These take 600 MB, so they are installed on demand instead of as `devDependencies`. */
const dependencies = {
  "@yarnpkg/cli-dist": "4.19.0",
  "esbuild-binary": `npm:@esbuild/${platform}@0.28.2`,
  verdaccio: "6.10.4",
  ...Object.fromEntries(nodeVersions.map((v) => [`node-${v}`, `npm:${nodePackage}@${v}`])),
};

/** Returns a path inside the tools' `node_modules`. */
export function locateTool(...path: string[]): string {
  return join(directory, "node_modules", ...path);
}

/** Installs the tools from the user's registry, unless an earlier run installed these versions. */
export async function installTools(): Promise<void> {
  const manifest = JSON.stringify({ private: true, dependencies });
  const marker = join(directory, "installed.json");
  if (existsSync(marker) && readFileSync(marker, "utf8") === manifest) return;
  console.error("Installing Verdaccio, Yarn, esbuild and Node.js into .cache/release-tools");
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "package.json"), manifest);
  await runStep({ cwd: directory }, "npm", "install", "--ignore-scripts", "--no-audit");
  writeFileSync(marker, manifest);
}
