import { PassThrough } from "node:stream";
import { run } from "../../src/program.ts";

// The help imports every command. A test would otherwise import one within its own time limit, or
// while it runs as another user.
await octopii("--help");

/** Returns the text that is buffered in a stream. Since Node.js 26, `read()` returns one chunk. */
export function readBuffered(stream: PassThrough): string {
  const chunks: Buffer[] = [];
  for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}

/** Runs the program in this process. */
export function octopii(
  ...args: string[]
): Promise<{ code: number; stdout: string; stderr: string }> {
  return octopiiWithInput(new PassThrough(), ...args);
}

/** Like {@link octopii}, with the given stdin. */
export async function octopiiWithInput(
  stdin: PassThrough,
  ...args: string[]
): Promise<{ code: number; stdout: string; stderr: string }> {
  // Nothing reads stdout until the command has ended, so it must hold a long output.
  const streams = {
    stdout: new PassThrough({ highWaterMark: 1024 * 1024 }),
    stderr: new PassThrough(),
  };
  const io = { ...streams, stdin, env: {} } as unknown as Parameters<typeof run>[1];
  const code = await run(args, io);
  return {
    code,
    stdout: readBuffered(streams.stdout),
    stderr: readBuffered(streams.stderr),
  };
}

/**
 * Runs `octopii status` until no node is shown as down. The command waits only two seconds for each
 * node, which a busy machine can exceed.
 */
export async function statusOfRunningNodes(...args: string[]): ReturnType<typeof octopii> {
  const deadline = performance.now() + 20_000;
  for (;;) {
    const result = await octopii("status", ...args);
    if (!/\bdown\b/.test(result.stdout) || performance.now() > deadline) return result;
  }
}
