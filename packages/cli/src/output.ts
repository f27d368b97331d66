import { once } from "node:events";
import { fstatSync, writeFileSync } from "node:fs";
import { Writable } from "node:stream";

const stdoutDescriptor = 1;

/**
 * Returns the process's stdout. If it is a file, returns a stream that reports short writes (for
 * example on a full disk), which Node's own stream ignores.
 */
export function openStdout(): NodeJS.WriteStream {
  // Node.js 20 keeps the last non-bigint stat result in an array that `realpathSync` also reads. If
  // it describes a pipe, `require` stops resolving symlinks and cannot find pnpm's packages.
  if (!fstatSync(stdoutDescriptor, { bigint: true }).isFile()) return process.stdout;
  const write = (chunk: Uint8Array, _encoding: unknown, done: (error?: Error) => void): void => {
    try {
      writeFileSync(stdoutDescriptor, chunk);
    } catch (error) {
      return done(error as Error);
    }
    done();
  };
  // Like Node's own stream for a file, it has no TTY methods.
  return new Writable({ write }) as NodeJS.WriteStream;
}

/**
 * Writes text, and waits if the stream's buffer is full.
 * @returns False if the write failed. `run` reports that, unless the reader has closed the pipe.
 */
export async function writeAndDrain(output: NodeJS.WriteStream, text: string): Promise<boolean> {
  if (output.errored || output.destroyed) return false;
  return (
    output.write(text) ||
    once(output, "drain").then(
      () => true,
      () => false,
    )
  );
}

/** Whether the reader, such as `head`, has closed the pipe. */
export function isBrokenPipe(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === "EPIPE";
}

/**
 * Handles the errors of an output stream, so that they do not crash the process.
 * @returns A function that returns the first write error. It returns null if there was none, or if
 *   the reader or terminal was closed.
 */
export function watchOutput(output: NodeJS.WriteStream): () => Error | null {
  let first: Error | null = null;
  output.on("error", (error: Error) => {
    first ??= error;
  });
  return () => {
    // The `error` event is emitted a tick after the write, so also check `errored`.
    const error = first ?? output.errored;
    return error === null || isBrokenPipe(error) || output.isTTY === true ? null : error;
  };
}
