#!/usr/bin/env node
import { createReadStream, fstatSync } from "node:fs";
import { enablePrivateCompileCache } from "./compile-cache.ts";
import { openStdout, superviseOutput } from "./terminal/output.ts";

/**
 * Returns the process's stdin. If it is a block device or a directory, `process.stdin` would appear
 * empty, so this reads the descriptor directly to get the data or an error.
 */
function openStdin(): NodeJS.ReadStream {
  // See `openStdout()` for why `bigint` is needed.
  const stats = process.platform === "win32" ? null : fstatSync(0, { bigint: true });
  if (!stats?.isBlockDevice() && !stats?.isDirectory()) return process.stdin;
  return createReadStream("", { fd: 0 }) as unknown as NodeJS.ReadStream;
}

// A node starts once, and would keep the cache's entries in memory for as long as it runs.
if (process.argv[2] !== "node") enablePrivateCompileCache();
const { run } = await import("./program.ts");

const { stderr, env } = process;
const io = { stdin: openStdin(), stdout: openStdout(), stderr, env };
await superviseOutput(io, async () => {
  process.exitCode = await run(process.argv.slice(2), io);
});
