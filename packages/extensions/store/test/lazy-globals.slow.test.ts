import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";

async function useGlobals(kind: string): Promise<unknown> {
  const script = join(import.meta.dirname, "support/use-globals.ts");
  const args = ["--conditions=octopii-source", script, kind];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  return JSON.parse(stdout);
}

it.each(["typed", "store"])("lets a %s handler be the first to use any global", async (kind) => {
  expect(await useGlobals(kind)).toMatchObject({ failed: [] });
});

// The imports of a machine may load some of these classes, which would hide a failure above.
it("lets a handler load them under the guard that both machines use", async () => {
  expect(await useGlobals("guard")).toEqual({ wasHeadersLoaded: false, failed: [] });
});
