import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { engineSuite } from "@octopii/test-helpers/engine-suite";
import { expectMode } from "@octopii/test-helpers/expect-mode";
import { afterAll, expect, it } from "vitest";
import { lmdbEngine } from "../src/index.ts";

const root = mkdtempSync(join(tmpdir(), "octopii-lmdb-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));
const createDirectory = (): string => mkdtempSync(join(root, "state."));

for (const { name, run } of engineSuite({ createEngine: lmdbEngine, createDirectory }))
  it(name, run);

it("rejects an unusable directory and a second node", async () => {
  const failed = { code: "OCTOPII_INTERNAL" };
  const engine = lmdbEngine();
  writeFileSync(join(root, "file"), "");
  await expect(engine.persistence?.open(join(root, "file", "state"))).rejects.toMatchObject(failed);
  await engine.persistence?.open(createDirectory());
  await expect(engine.persistence?.open(createDirectory())).rejects.toMatchObject(failed);
  await engine.close();
});

it("creates a database that other users cannot read", async () => {
  const engine = lmdbEngine();
  const directory = createDirectory();
  await engine.persistence?.open(directory);
  await engine.close();
  expectMode(join(directory, "data.mdb"), 0o600);
});
