import { expect, it } from "vitest";
import { createRuntime } from "../src/index.ts";

it.each<[string, () => Promise<unknown>]>([
  [
    "options.deadlineMs must be a number",
    () => createRuntime().close({ deadlineMs: "5" as never }),
  ],
  ["result of defineWorkerTask()", () => createRuntime().run(String as never, 1)],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(call()).rejects.toThrow(message);
});
