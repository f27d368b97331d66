import { describe, expect, it } from "vitest";
import { describeFailure, run } from "../run.ts";

describe("run", () => {
  it("captures the output and the exit code", async () => {
    const args = ["-e", `console.log("out"); console.error("err"); process.exit(3)`];
    const result = await run(process.execPath, args, { timeoutMs: 30_000 });
    expect(result.output.split("\n").sort()).toEqual(["", "err", "out"]);
    expect(describeFailure(result)).toBe("exit code 3");
  });

  it("kills the whole process group on timeout", async () => {
    const grandchild = `require("child_process").spawn(process.execPath, ["-e", "setInterval(() => {}, 1000)"], { stdio: "inherit" })`;
    const result = await run(process.execPath, ["-e", grandchild], {
      timeoutMs: 300,
    });
    expect(result.timedOut).toBe(true);
    expect(describeFailure(result)).toBe("timed out");
    expect(result.elapsedMs).toBeLessThan(5_000);
  });

  it("reports a command that does not exist", async () => {
    const result = await run("/nowhere/at-all", [], { timeoutMs: 30_000 });
    expect(describeFailure(result)).toBe("could not be started");
    expect(result.output).toContain("/nowhere/at-all");
  });
});
