import { defineConfig } from "tsup";
import { base } from "../../tsup.base.ts";

// The worker's script is emitted next to index.js, where worker-url.ts expects to find it.
export default defineConfig({ ...base, entry: ["src/index.ts", "src/piscina-worker.js"] });
