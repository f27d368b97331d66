import { join } from "node:path";
import { build, type Options } from "tsup";

/** Bundles a program as an ES module in `outDir`, and returns the bundle's path. */
export async function bundleProgram(
  source: string,
  outDir: string,
  options: Options = {},
): Promise<string> {
  await build({
    config: false,
    silent: true,
    entry: { bundle: source },
    outDir,
    outExtension: () => ({ js: ".mjs" }),
    format: "esm",
    target: "node26",
    splitting: false,
    ...options,
  });
  return join(outDir, "bundle.mjs");
}
