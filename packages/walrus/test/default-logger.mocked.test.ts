import { expect, onTestFinished, test, vi } from "vitest";
import { openWalrus } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";

test("prints a warning to stderr by default", async () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const onSync = (): void => {
    throw new Error("no metrics");
  };
  await using log = await openWalrus(
    { directory: "/log" },
    { fileSystem: new CrashDisk(), onSync },
  );
  await log.append("a", Buffer.of(1));
  await expect.poll(() => write.mock.calls.join()).toMatch(/onSync callback failed .*no metrics/);
});
