import { defineConfig } from "vitest/config";

// A simulation uses virtual time, but takes a few seconds of CPU time for each seed.
export default defineConfig({ test: { testTimeout: 300_000 } });
