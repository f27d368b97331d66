#!/usr/bin/env node
import { openStdout } from "./output.js";
import { run } from "./program.js";

const { stdin, stderr, env } = process;
process.exitCode = await run(process.argv.slice(2), {
  stdin,
  stdout: openStdout(),
  stderr,
  env,
});
