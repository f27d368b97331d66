import { once } from "node:events";
import { createInterface } from "node:readline";
import { spawn } from "cross-spawn";
import "../../packages/internal/system/generate-thread-source.mjs";
import { repositoryRoot } from "../shared/root.ts";
import { createToolEnvironment } from "../shared/run.ts";
import { findBuildVersion } from "./find-build-version.ts";

/**
 * Builds the JavaScript of `targets` and their dependencies, or of all packages. Prints a line to
 * stderr for each package that is not cached. If the build fails, prints its output and exits.
 */
export async function buildJavaScript(...targets: string[]): Promise<void> {
  const filter = targets.map((target) => `--filter=${target}...`);
  const args = ["run", "build", "--log-order=stream", ...filter];
  const version = findBuildVersion(repositoryRoot, process.env.OCTOPII_BUILD_SOURCE);
  const turbo = spawn("turbo", args, {
    cwd: repositoryRoot,
    env: { ...createToolEnvironment(), OCTOPII_BUILD_VERSION: version },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const lines: string[] = [];
  for (const input of [turbo.stdout, turbo.stderr]) {
    createInterface({ input }).on("line", (line) => {
      lines.push(line);
      const name = /^(\S+):build: cache miss/.exec(line)?.[1];
      if (name !== undefined) console.error(`Building ${name}`);
    });
  }
  const [code] = await once(turbo, "close");
  if (code === 0) return;
  console.error(`${lines.join("\n")}\nThe build failed.`);
  process.exit(1);
}
