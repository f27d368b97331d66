import { join } from "node:path";
import { PassThrough } from "node:stream";
import { describe, expect, it, vi } from "vitest";
import { ProgressLine } from "../src/lane/progress.ts";
import { run } from "../src/program.ts";
import { escapeOutput, type Io } from "../src/terminal/output.ts";
import { colourful } from "../src/terminal/text.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { readBuffered } from "./support/in-process.ts";

const hostile = "\x1b]0;x\x07\x1b[31m\r\x7f\x9b\u202e";
const escaped = "\\u001b]0;x\\u0007\\u001b[31m\\u000d\\u007f\\u009b\\u202e";
const directory = temporaryDirectory();

function open(isTTY = true) {
  const stream = Object.assign(new PassThrough(), { isTTY });
  return { raw: stream as unknown as NodeJS.WriteStream, read: () => readBuffered(stream) };
}

function show(...chunks: (string | Uint8Array)[]): string {
  const { raw, read } = open();
  const output = escapeOutput(raw);
  for (const chunk of chunks) output.write(chunk);
  return read();
}

describe("escapeOutput", () => {
  it("escapes control characters, but keeps lines, tabs and the program's colours", () => {
    expect(show(`é\t${colourful("bad", hostile)}\n`)).toBe(`é\t\x1b[31m${escaped}\x1b[39m\n`);
  });

  it("keeps the meaning of JSON", () => {
    const value = { [hostile]: `\\${hostile}\u{e0001}` };
    const shown = show(JSON.stringify(value));
    expect(shown).toMatch(/^[ -~]+$/);
    expect(JSON.parse(shown)).toEqual(value);
  });

  it("decodes bytes across writes, and replaces those that are not UTF-8", () => {
    const bytes = [...Buffer.from(`é${hostile}`), 0x9b, 0xc2].map((byte) => Uint8Array.of(byte));
    expect(show(...bytes, "\n")).toBe(`é${escaped}\ufffd\ufffd\n`);
  });

  it("lets a progress line erase itself", () => {
    const { raw, read } = open();
    const line = new ProgressLine({ stderr: escapeOutput(raw) } as Io);
    const now = vi.spyOn(performance, "now").mockReturnValue(Number.MAX_SAFE_INTEGER);
    line.show(`${hostile}\n`);
    now.mockRestore();
    line.clear();
    expect(read()).toBe(`\x1b[G\x1b[K${escaped}\\u000a\x1b[G\x1b[K`);
  });
});

describe("run", () => {
  async function octopii(isTTY: boolean, ...args: string[]) {
    const [stdout, stderr] = [open(isTTY), open(isTTY)];
    const io = { stdout: stdout.raw, stderr: stderr.raw, stdin: new PassThrough(), env: {} };
    await run(args, io as unknown as Io);
    return { stdout: stdout.read(), stderr: stderr.read() };
  }

  it.each([true, false])("escapes stderr (terminal: %s)", async (isTTY) => {
    expect((await octopii(isTTY, "a\x1b\x9bb")).stderr).toContain("a\\u001b\\u009bb");
  });

  it.each([
    [true, "a\\u202eb"],
    [false, "a\u202eb"],
  ])("escapes stdout only on a terminal (terminal: %s)", async (isTTY, expected) => {
    const path = join(directory, `${isTTY}a\u202eb`);
    const args = ["certs", "init", "--cluster", "test", "--authority", path];
    expect((await octopii(isTTY, ...args)).stdout).toContain(expected);
  });
});
