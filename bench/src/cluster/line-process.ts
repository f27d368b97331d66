import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

/** A program that responds to each line of its input with one line of JSON. */
export interface LineProcess<Response> {
  ask(line: string): Promise<Response>;
  /** Closes the program's input and waits for it to exit. */
  close(): Promise<void>;
}

export function startLineProcess<Response>([
  program = "",
  ...args
]: readonly string[]): LineProcess<Response> {
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
  const gone = once(child, "close");
  // A failed start or early exit is reported by the next request, which gets no response.
  gone.catch(() => undefined);
  child.stdin.on("error", () => undefined);
  const responses = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async ask(line) {
      child.stdin.write(`${line}\n`);
      const response = await responses.next();
      if (response.done) throw new Error(`${program} exited without responding to ${line}.`);
      return JSON.parse(response.value);
    },
    async close() {
      child.stdin.end();
      await gone;
    },
  };
}
