import { chown, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { defineStore, openStore, startNode } from "../../src/index.ts";

it("lets only the Unix owner of a production directory's files run its node", async ({ skip }) => {
  skip(process.geteuid?.() !== 0, "It needs root.");
  const directory = await mkdtemp(join(tmpdir(), "octopii-users-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const app = defineStore({ name: "app" });
  vi.stubEnv("NODE_ENV", "production");
  await (await startNode(app, { directory })).close();
  // As under sudo.
  vi.unstubAllEnvs();
  await chown(join(directory, "log"), 12_345, 12_345);
  const files = await readdir(directory);

  await expect(startNode(app, { directory })).rejects.toThrow("belong to user 12345");
  for (const method of ["startAlone", "start"] as const) {
    await using store = openStore(app, { directory, requestTimeoutMs: 100 });
    await expect(store[method]()).rejects.toThrow("belong to user 12345");
  }
  expect(await readdir(directory)).toEqual(files);
}, 30_000);
