import { fstatSync, writeFileSync } from "node:fs";
import { Writable } from "node:stream";

const stdoutDescriptor = 1;

/** This process's stdout. Where that is a file, Node.js's own stream takes no notice of a short write, as on a disk that fills up; this one does. */
export function standardOutput(): NodeJS.WriteStream {
  if (!fstatSync(stdoutDescriptor).isFile()) return process.stdout;
  const write = (chunk: Uint8Array, _encoding: unknown, done: (error?: Error) => void): void => {
    try {
      writeFileSync(stdoutDescriptor, chunk);
    } catch (error) {
      return done(error as Error);
    }
    done();
  };
  // Like Node.js's own for a file, it has nothing of a terminal.
  return new Writable({ write }) as NodeJS.WriteStream;
}

/** A reader such as `head` has had enough. */
export function isReaderGone(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === "EPIPE";
}

/**
 * Takes the errors of an output, so that they end no process.
 * @returns what tells why something that was written is lost; null if nothing is, or if nobody wanted it: its reader or its terminal is gone.
 */
export function watchOutput(output: NodeJS.WriteStream): () => Error | null {
  let first: Error | null = null;
  output.on("error", (error: Error) => {
    first ??= error;
  });
  return () => {
    // The event comes a tick after the write.
    const error = first ?? output.errored;
    return error === null || isReaderGone(error) || output.isTTY === true ? null : error;
  };
}
