import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { withShortPath } from "@octopii/system";
import { expect, it, onTestFinished, vi } from "vitest";
import { readOwnerFile } from "../../src/admin.ts";
import { connect, startNode } from "../../src/index.ts";
import { type Counter, defineCounter } from "./support.ts";

vi.mock(import("@octopii/system"), async (load) => {
  const system = await load();
  return { ...system, withShortPath: vi.fn(system.withShortPath) as typeof withShortPath };
});

it.for([
  ["a socket on a long path", false],
  ["a loopback port if the socket cannot be created", true],
] as const)("attaches through %s", async ([, isBlocked], { skip }) => {
  skip(process.platform === "win32", "Windows uses a named pipe.");
  const root = await mkdtemp(join(tmpdir(), "octopii-store-"));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const directory = join(root, "long".repeat(50));
  if (isBlocked) vi.mocked(withShortPath).mockRejectedValueOnce(new Error("EPERM"));
  await using node = await startNode(defineCounter(), { directory });
  await using client = connect<Counter>({ directory });
  expect(await client.commands.add({ by: 1 })).toBe(1);
  expect((await readOwnerFile(directory)).address).toMatch(isBlocked ? /^127\./ : /\.sock$/);
  await node.close();
  expect((await readdir(directory)).filter((name) => name.endsWith(".sock"))).toEqual([]);
});
