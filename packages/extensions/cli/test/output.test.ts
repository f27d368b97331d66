import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { PassThrough, Writable } from "node:stream";
import { describe, expect, it } from "vitest";
import { run } from "../src/program.ts";
import type { Io } from "../src/terminal/output.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { readBuffered } from "./support/in-process.ts";
import { checkBuild, program } from "./support/program.ts";

const directory = temporaryDirectory();

async function helpInto(code: string): Promise<{ code: number; stderr: string }> {
  const stdout = new Writable({
    write: (_chunk, _encoding, done) => done(Object.assign(new Error(code), { code })),
  });
  const stderr = new PassThrough();
  const io = { stdout, stderr, stdin: new PassThrough(), env: {} } as unknown as Io;
  return { code: await run(["--help"], io), stderr: readBuffered(stderr) };
}

describe("a failed write to stdout", () => {
  it("fails the command if the disk is full", async () => {
    expect(await helpInto("ENOSPC")).toEqual({
      code: 1,
      stderr: "octopii: Failed to write to stdout: ENOSPC.\n",
    });
  });

  it("does not fail the command if the reader closed the pipe", async () => {
    expect(await helpInto("EPIPE")).toEqual({ code: 0, stderr: "" });
  });

  it("fails the command after a short write to a file", ({ skip }) => {
    skip(process.platform === "win32", "Windows has no per-process file size limit");
    checkBuild();
    const script = 'ulimit -f 1; exec "$0" "$1" kv --help > "$2"';
    const { status, stderr } = spawnSync(
      "sh",
      ["-c", script, process.execPath, program, join(directory, "cut")],
      { encoding: "utf8" },
    );
    expect({ status, stderr }).toEqual({
      status: 1,
      stderr: expect.stringContaining("Failed to write to stdout: EFBIG"),
    });
  });
});
