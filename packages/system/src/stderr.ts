import { Console } from "node:console";

let stderr: Console | undefined;

/** Writes the time and a line to stderr. Ignores EPIPE, which would otherwise end the process. */
export function printToStderr(line: string): void {
  stderr ??= new Console(process.stderr);
  stderr.error("%s %s", new Date().toISOString(), line);
}
