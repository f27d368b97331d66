import { expect, test } from "vitest";
import { openWalrus } from "../src/index.ts";

test.each<[unknown, unknown, string]>([
  ["data/x", {}, "options must be an object, not a string"],
  [undefined, {}, "options must be an object"],
  [["data/x"], {}, "options must be an object, not an array"],
  [{ directory: "data/x" }, { sync: "never" }, "dependencies.sync is unknown"],
  [{ directory: "data/x" }, "never", "dependencies must be an object"],
])("rejects openWalrus(%j, %j)", async (options, dependencies, problem) => {
  await expect(openWalrus(options as never, dependencies as never)).rejects.toMatchObject({
    code: "OCTOPII_INVALID_ARGUMENT",
    message: expect.stringContaining(problem),
  });
});
