import { expect, it, onTestFinished, vi } from "vitest";
import { createRuntime } from "../src/index.ts";

it("prints a failed task to stderr by default", async () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const runtime = createRuntime();
  runtime.spawn(() => Promise.reject(new Error("disk full")), { name: "export" });
  await runtime.close();
  await expect.poll(() => write.mock.calls.join()).toMatch(/Task failed task=export .*disk full/);
});
