#!/usr/bin/env node
import { createReadStream, fstatSync } from "node:fs";
import { run } from "./program.ts";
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

const { stderr, env } = process;
const io = { stdin: openStdin(), stdout: openStdout(), stderr, env };
await superviseOutput(io, async () => {
  process.exitCode = await run(process.argv.slice(2), io);
});
