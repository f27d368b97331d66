import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { watchSources } from "../src/dev/watch-sources.ts";

it("reports a saved source file, but not the files that a node writes", () => {
  const root = mkdtempSync(join(tmpdir(), "octopii-watch-"));
  const data = join(root, "data");
  mkdirSync(data);
  vi.useFakeTimers();
  const onSave = vi.fn();
  const stop = watchSources(root, data, onSave);
  onTestFinished(() => {
    stop();
    vi.useRealTimers();
    rmSync(root, { recursive: true });
  });
  writeFileSync(join(data, "owner.json"), "{}");
  vi.advanceTimersByTime(1_000);
  expect(onSave).not.toHaveBeenCalled();
  writeFileSync(join(root, "server.ts"), "");
  vi.advanceTimersByTime(1_000);
  expect(onSave).toHaveBeenCalledOnce();
});
