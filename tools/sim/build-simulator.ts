import { join } from "node:path";
import { build } from "tsup";
import "../../packages/internal/system/generate-thread-source.mjs";
import { sourceCondition } from "../shared/workspace.ts";

/**
 * Bundles program.ts with the current sources of the packages, and returns the bundle's path.
 * @param root - the repository, or a copy of it that contains a mutant.
 */
export async function buildSimulator(root: string, name: string): Promise<string> {
  const outDir = join(root, ".cache", "sim");
  await build({
    config: false,
    entry: { [name]: join(root, "tools/sim/program.ts") },
    outDir,
    format: "esm",
    target: "node26",
    outExtension: () => ({ js: ".mjs" }),
    tsconfig: join(root, "tsconfig.base.json"),
    esbuildOptions(options) {
      options.conditions = [sourceCondition, "module"];
    },
    // Real nodes load these lazily, and simulated ones never do.
    noExternal: [/^(?!@matrixai\/quic|@aws-sdk|age-encryption|piscina)/],
    external: [/^@matrixai\/quic/, /^@aws-sdk/, "age-encryption", "piscina"],
    splitting: false,
    dts: false,
    silent: true,
  });
  return join(outDir, `${name}.mjs`);
}
