import type { NextConfig } from "next";

// The store needs no settings. This one makes a build that runs without the project's node_modules.
export default { output: "standalone" } satisfies NextConfig;
