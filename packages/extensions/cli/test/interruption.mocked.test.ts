import { PassThrough, Writable } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { withInterruption } from "../src/command/interruption.ts";
import { type Io, superviseOutput } from "../src/terminal/output.ts";

it("exits 1 s after SIGTERM if stdout is blocked, and kills itself after 8 s", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "setInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks());
  const exit = vi.spyOn(process, "exit").mockImplementation(() => undefined as never);
  const kill = vi.spyOn(process, "kill").mockImplementation(() => true);
  vi.spyOn(process, "abort").mockImplementation(() => undefined as never);
  const stdout = new Writable({ write: () => undefined });
  const io = { stdout, stderr: new PassThrough() } as unknown as Io;
  await superviseOutput(io, async () => void stdout.write("blocked"));
  await withInterruption("Interrupted.", async () =>
    process.listeners("SIGTERM").at(-1)?.("SIGTERM"),
  );
  vi.advanceTimersByTime(999);
  expect(exit).not.toHaveBeenCalled();
  // The output is polled every 100 ms.
  vi.advanceTimersByTime(101);
  expect(exit).toHaveBeenCalledWith(1);
  vi.advanceTimersByTime(6_899);
  expect(kill).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(kill).toHaveBeenCalledOnce();
});
