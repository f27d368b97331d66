import { defineConfig } from "vitest/config";

// A simulation uses virtual time, but takes about a second of CPU time for each seed.
export default defineConfig({ test: { testTimeout: 300_000 } });
