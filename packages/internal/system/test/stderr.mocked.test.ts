import { once } from "node:events";
import { PassThrough } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { printToStderr } from "../src/index.ts";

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

it.each(["false", "true"])("keeps a user's text inert with OCTOPII_LOG_JSON=%s", (isJson) => {
  const stderr = new PassThrough();
  const spy = vi.spyOn(process, "stderr", "get").mockReturnValue(stderr as never);
  vi.stubEnv("OCTOPII_LOG_JSON", isJson);
  onTestFinished(() => {
    spy.mockRestore();
    vi.unstubAllEnvs();
  });
  const message =
    "No user eve\x1b[2J\x9b2J\r\u202e\u{e0041}\n2030-01-01 error octopii: Disk failed";
  printToStderr(message);
  const text = String(stderr.read());
  expect(text.replaceAll("\n", "")).toMatch(/^[ -~]+$/);
  expect(text).not.toMatch(/^2030/m);
  if (isJson === "true") expect(JSON.parse(text).message).toBe(message);
  else expect(text).toContain("\n  2030-01-01 error");
});
