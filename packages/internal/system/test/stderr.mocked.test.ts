import { once } from "node:events";
import { PassThrough } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { printToStderr } from "../src/index.js";

it("bounds the pending output of a blocked stderr, and reports the dropped lines", async () => {
  const stderr = new PassThrough();
  const spy = vi.spyOn(process, "stderr", "get").mockReturnValue(stderr as never);
  onTestFinished(() => spy.mockRestore());
  for (let i = 0; i < 3_000; i++) printToStderr("x".repeat(1_000));
  expect(stderr.writableLength).toBeLessThan(1024 * 1024 + 2_000);
  let text = "";
  stderr.on("data", (chunk) => {
    text += chunk;
  });
  await once(stderr, "drain");
  printToStderr("again");
  await once(stderr.end(), "end");
  const dropped = 3_000 - (text.match(/x\n/g)?.length ?? 0);
  expect(text).toMatch(new RegExp(`stderr was blocked lines=${dropped}\\n.* again\\n$`));
});
