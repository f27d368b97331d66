import { describe, it } from "vitest";
import { conditions, fillAndEmpty } from "./small-disk.ts";

describe.each(conditions)("a small disk with %s", (condition) => {
  it.each([1, 4, 16, 32, 33, 64, 128, 129, 256, 257, 1_024])(
    "keeps working while files of %i KiB fill it",
    { timeout: 300_000 },
    (kib) => fillAndEmpty(condition, [kib * 1024]),
  );
});
