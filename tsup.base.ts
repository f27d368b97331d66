import type { Options } from "tsup";

/**
 * Build options shared by all packages. Declarations come from `tsc -b`, because tsup does not
 * support project references.
 */
export const base: Options = {
  format: ["esm"],
  target: "node26",
  platform: "node",
  sourcemap: true,
  clean: false,
  dts: false,
  splitting: true,
  silent: true,
  removeNodeProtocol: false,
  // These packages are private, so each published package bundles the parts that it uses.
  noExternal: [
    "@octopii/common",
    "@octopii/dashboard",
    "@octopii/system",
    "@octopii/transport-common",
    "@octopii/typed-state",
  ],
};

/**
 * Options of the private packages. Each module becomes its own file, because `sideEffects: false`
 * lets a bundler omit only whole files. Within a file, it keeps every initializer that calls a
 * function. No import is resolved, so these packages build in any order.
 */
export const internal: Options = {
  ...base,
  entry: ["src/**/*.ts"],
  bundle: false,
  splitting: false,
  noExternal: [],
  plugins: [
    {
      name: "import-built-files",
      renderChunk: (code) => ({
        code: code.replace(/(?<=(?:from |import[ (])"\.[^"]+)\.ts"/g, '.js"'),
      }),
    },
  ],
};
