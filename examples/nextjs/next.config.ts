import { execSync } from "node:child_process";
import type { NextConfig } from "next";

/** The time of the commit in seconds, or that of this build if there is no repository. */
function readSourceTime(): string {
  try {
    const command = "git log -1 --no-show-signature --format=%ct";
    return execSync(command, { encoding: "utf8", stdio: "pipe" }).trim();
  } catch {
    return String(Math.floor(Date.now() / 1000));
  }
}

export default function configure(phase: string): NextConfig {
  if (phase !== "phase-production-build") return { output: "standalone" };
  // The build's workers inherit the variable, so that all bundles get the same release.
  // Reproducible images often set it to 0, which orders nothing.
  if (!Number(process.env.SOURCE_DATE_EPOCH)) process.env.SOURCE_DATE_EPOCH = readSourceTime();
  return {
    // A standalone build runs without the project's node_modules.
    output: "standalone",
    env: { STORE_RELEASE: process.env.SOURCE_DATE_EPOCH },
    // The Dockerfile sets this variable, because its containers cannot write caches to .next.
    experimental: process.env.READ_ONLY_ROOT ? { isrFlushToDisk: false } : {},
  };
}
