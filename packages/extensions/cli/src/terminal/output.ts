import { once } from "node:events";
import { fstatSync, writeFileSync } from "node:fs";
import { createInterface, type Interface, type ReadLineOptions } from "node:readline";
import { Writable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { failedError } from "../errors.ts";
import { escapeText, revealControls } from "./text.ts";

/** The standard streams and environment of the process. Tests substitute their own. */
export interface Io {
  readonly stdin: NodeJS.ReadStream;
  readonly stdout: NodeJS.WriteStream;
  readonly stderr: NodeJS.WriteStream;
  readonly env: Readonly<Record<string, string | undefined>>;
}

const stdoutDescriptor = 1;
/**
 * How long the process waits for a blocked stdout after a stop signal, and for a blocked stderr
 * after the command has finished.
 */
const exitGraceMs = 1_000;

let maxBlockedMs = Number.POSITIVE_INFINITY;
let isExitForced = false;
let onLimit: () => void = () => undefined;

/**
 * Returns the process's stdout. If it is a file, returns a stream that reports short writes (for
 * example on a full disk), which Node's own stream ignores.
 */
export function openStdout(): NodeJS.WriteStream {
  // `bigint` avoids a bug in Node.js 26.0, which keeps the last non-bigint stat result in an array
  // that `realpathSync` also reads. If that result describes a pipe, `require` stops resolving
  // symlinks and cannot find pnpm's packages.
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
  return Object.assign(new Writable({ write }), { fd: stdoutDescriptor }) as typeof process.stdout;
}

const unescapedStreams = new WeakMap<object, NodeJS.WriteStream>();

/**
 * Returns a view of a stream that escapes all control and invisible characters except line feeds
 * and tabs. JSON keeps its meaning. Only a sequence that starts with `csi` controls the terminal.
 *
 * Commands receive only such views, so a new command cannot forget to escape its output.
 */
export function escapeOutput(stream: NodeJS.WriteStream): NodeJS.WriteStream {
  const decoder = new StringDecoder();
  const write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    const done = rest.find((one): one is () => void => typeof one === "function");
    const text = typeof chunk === "string" ? decoder.end() + chunk : decoder.write(chunk);
    return stream.write(revealControls(text.replace(/[^\n\t]+/g, escapeText)), done);
  };
  const view = new Proxy(stream, {
    get(_, name) {
      const value = Reflect.get(stream, name);
      if (name === "write") return write;
      return typeof value === "function" ? value.bind(stream) : value;
    },
  });
  unescapedStreams.set(view, stream);
  return view;
}

/** The stderr streams that {@link withExactStdout} currently keeps out of stdout. */
const withheldStreams = new WeakSet<object>();

/**
 * Runs a command that may write data, such as a backup, to stdout. If stderr is the same file or
 * pipe, as after `2>&1`, any message would corrupt the data. {@link printNote} then prints nothing,
 * and any other text for stderr is held back and fails the command at its end.
 * @param isStdout - Whether the data goes to stdout.
 */
export async function withExactStdout(
  isStdout: boolean,
  io: Io,
  run: () => Promise<void>,
): Promise<void> {
  if (!isStdout || !isStderrJoined(io)) return run();
  // Patch the process's own stream, because loggers and Node.js write warnings directly to it.
  const stream = unescapedStreams.get(io.stderr) ?? io.stderr;
  const { write } = stream;
  let warnings = "";
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    warnings += Buffer.from(chunk).toString();
    for (const done of rest) if (typeof done === "function") process.nextTick(done);
    return true;
  };
  withheldStreams.add(io.stderr);
  try {
    await run();
  } finally {
    withheldStreams.delete(io.stderr);
    stream.write = write;
    if (warnings !== "") stream.write(warnings);
  }
  if (warnings === "") return;
  throw failedError(
    "The output is unusable, because it contains the warnings above: stderr goes to the same place as stdout, as with 2>&1 or nohup. Redirect stderr elsewhere, or name a file.",
  );
}

/** Whether stdout and stderr are one file, pipe or socket, and not a terminal or /dev/null. */
function isStderrJoined({ stdout, stderr }: Io): boolean {
  const [out, err] = [stdout, stderr].map((stream) =>
    "fd" in stream ? fstatSync(stream.fd as number, { bigint: true }) : undefined,
  );
  // An inode of 0 means that the system does not identify the file.
  if (out === undefined || out.ino === 0n || out.isCharacterDevice()) return false;
  return out.ino === err?.ino && out.dev === err.dev;
}

/** Prints progress or a summary, unless it would corrupt the data on stdout. Not for warnings. */
export function printNote(output: NodeJS.WriteStream, text: string): void {
  if (!withheldStreams.has(output)) output.write(text);
}

/** Where a command prints its result, and whether it was given `--json`. */
export interface Output {
  readonly io: Io;
  readonly json?: boolean | undefined;
}

/** Prints a command's result as a line of JSON with `--json`, and otherwise `text`, if any. */
export function printResult({ io, json }: Output, result: unknown, text?: string): void {
  const line = json ? JSON.stringify(result) : text;
  if (line !== undefined) io.stdout.write(`${line}\n`);
}

/**
 * Like {@link printResult}, for a command that has written `file`. If that is "-", the result goes
 * to stderr.
 * @param action - Starts a sentence that ends with the file's name.
 */
export function printSummary(
  { io, json, file }: Output & { readonly file: string },
  result: object,
  action: string,
): void {
  const [output, name] = file === "-" ? [io.stderr, "stdout"] : [io.stdout, file];
  printNote(output, `${json ? JSON.stringify(result) : `${action} to ${name}.`}\n`);
}

/** Creates a line editor. Its output is not escaped, because it moves the cursor by itself. */
export function createLineEditor(output: NodeJS.WriteStream, options: ReadLineOptions): Interface {
  return createInterface({ ...options, output: unescapedStreams.get(output) ?? output });
}

/**
 * Writes text, and waits if the stream's buffer is full.
 * @returns False if the write failed. `run` reports that, unless the reader has closed the pipe.
 */
export async function writeAndDrain(
  output: NodeJS.WriteStream,
  text: string | Uint8Array,
): Promise<boolean> {
  if (output.errored || output.destroyed) return false;
  setNonBlocking(output);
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

/**
 * Limits how long data may wait for the reader of stdout. Without a limit, a pager or a slow
 * consumer may take any time. A command that handles a stop signal must call this.
 */
export function limitBlockedOutput(limitMs: number = exitGraceMs): void {
  maxBlockedMs = Math.min(maxBlockedMs, limitMs);
  onLimit();
}

/** Ends the process after the command and its output, even if handles are still open. */
export function forceExitAfterCommand(): void {
  isExitForced = true;
}

/**
 * Runs a command, and ends the process if blocked output keeps it alive for too long. Node.js waits
 * for pending writes forever.
 */
export async function superviseOutput(
  { stdout, stderr }: Pick<Io, "stdout" | "stderr">,
  command: () => Promise<void>,
): Promise<void> {
  for (const output of [stdout, stderr]) setNonBlocking(output);
  let blockedAt: number | null = null;
  const check = (): void => {
    if (blockedAt === null && stdout.writable && stdout.writableLength > 0) {
      blockedAt = performance.now();
      // An empty write completes when everything before it has.
      stdout.write("", () => {
        blockedAt = null;
      });
    } else if (blockedAt !== null && performance.now() - blockedAt >= maxBlockedMs) {
      stderr.write(
        `octopii: The output is incomplete, because stdout was blocked for ${maxBlockedMs / 1_000} s. Check the program that reads it.\n`,
      );
      process.exit(1);
    }
  };
  onLimit = () => {
    onLimit = () => undefined;
    setInterval(check, 100).unref();
  };
  await command();
  setInterval(() => {
    if (stdout.writableLength === 0 && (isExitForced || stderr.writableLength > 0)) process.exit();
  }, exitGraceMs).unref();
}

/**
 * Keeps a blocked write from stopping the event loop, including its signal handlers. Node.js writes
 * to a terminal synchronously, and any process that shares a pipe can make it blocking again. There
 * is no public API for this.
 */
export function setNonBlocking(output: NodeJS.WriteStream): void {
  if (process.platform === "win32") return;
  const { fd, _handle: handle } = output as {
    fd?: number;
    _handle?: { fd: number; setBlocking?(isBlocking: boolean): void };
  };
  // Change a terminal only if libuv has reopened it under a new descriptor. Otherwise the change
  // would also affect other processes on that terminal, such as the user's shell.
  if (!output.isTTY || handle?.fd !== fd) handle?.setBlocking?.(false);
}
