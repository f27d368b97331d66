import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

/** Add each file that defines handlers or their inputs. */
const files = ["../src/licences.ts"];

const advice = `The handlers have changed. If you added a command, a query or an input, raise
"release" in src/licences.ts, because old code would refuse that input during a deploy. If the
inputs are the same, run "npx vitest run release --update". Then commit test/releases`;

test("the handlers are those recorded for their release", async () => {
  const source = files.map((file) => readFileSync(new URL(file, import.meta.url), "utf8")).join("");
  const release = /^\s*release: (\d+)/m.exec(source)?.[1];
  expect(release, 'The definition needs a line such as "release: 1"').toBeDefined();
  const hash = createHash("sha256").update(source.replace(/\s/g, "")).digest("hex");
  // Vitest writes the file of a new release by itself, except in CI.
  await expect(`${hash}\n`, advice).toMatchFileSnapshot(`releases/${release}.sha256`);
});
