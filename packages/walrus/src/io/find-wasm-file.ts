// Load this module only with `import()`. In a CommonJS project, Jest cannot parse a file that uses
// `import.meta`, so a static import would make the whole package fail to load.
import { createRequire } from "node:module";
import { dirname, join } from "node:path";

/** Returns the path of the WebAssembly module of xxhash-wasm. Throws if it is not installed. */
export function findWasmFile(): string {
  const main = createRequire(import.meta.url).resolve("xxhash-wasm");
  // The package's Node.js build embeds the module. Its build for workerd has it as a file.
  return join(dirname(main), "..", "workerd", "xxhash.wasm");
}
