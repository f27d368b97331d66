import { spawnSync } from "node:child_process";
import { describe, expect, it } from "vitest";

const source = new URL("../../dist/index.js", import.meta.url);

/** Runs a process that would never end by itself, and sends it SIGTERM. */
function terminate(close: string) {
  const script = `
    import { closeOnSignal } from "${source.href}";
    closeOnSignal({ async close() { ${close} } });
    setInterval(() => {}, 1000);
    process.kill(process.pid, "SIGTERM");`;
  const args = ["--input-type=module", "--eval", script];
  return spawnSync(process.execPath, args, { encoding: "utf8" });
}

describe("closeOnSignal", { timeout: 60_000 }, () => {
  it("exits with 0 after close() has finished", () => {
    const result = terminate(`await new Promise(setImmediate); console.log("closed");`);
    expect(result).toMatchObject({ status: 0, stdout: "closed\n" });
  });

  it("prints the error and kills the process if close() fails", () => {
    const { signal, stderr } = terminate(`throw new Error("the disk hangs");`);
    expect(signal).toBe("SIGKILL");
    expect(stderr).toContain("the disk hangs");
  });

  it("lets a second signal end a close() that hangs", () => {
    const result = terminate(`process.kill(process.pid, "SIGINT"); await new Promise(() => {});`);
    expect(result.signal).toBe("SIGINT");
  });
});
