import { spawnSync } from "node:child_process";
import { scriptCommand } from "../shared/run.js";

/** Runs `pnpm build --js` silently. If the build fails, prints its output and exits with code 1. */
export function buildJavaScript(): void {
  const [command, args] = scriptCommand("tools/build/main.ts", "--js");
  const isTerminal = process.stderr.isTTY === true;
  if (isTerminal) process.stderr.write("Building…");
  const { status, signal, stdout, stderr, error } = spawnSync(command, args, {
    stdio: ["ignore", "pipe", "pipe"],
    maxBuffer: 64 * 1024 * 1024,
  });
  if (isTerminal) process.stderr.write("\r\x1b[K");
  if (status === 0) return;
  // Ctrl-C also interrupted the build, so there is no error to print.
  if (signal === "SIGINT" || status === 130) process.exit(130);
  process.stderr.write(Buffer.concat([stdout ?? Buffer.alloc(0), stderr ?? Buffer.alloc(0)]));
  process.stderr.write(`The build failed${error === undefined ? "" : `: ${error.message}`}.\n`);
  process.exit(1);
}
