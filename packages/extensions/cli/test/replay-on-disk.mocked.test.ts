import { join } from "node:path";
import { connectAdmin } from "@octopii/store/admin";
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { type RunningApplication, startApplication } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const directory = temporaryDirectory();
const destination = join(directory, "backup");
const onDisk = expect.stringContaining("replayed on disk");
let app: RunningApplication;

beforeAll(async () => {
  const backup = { destination, maxLagMs: 200 };
  app = await startApplication(join(directory, "node"), [], { backup });
  await app.node.commands.add(1);
  await vi.waitUntil(() => app.node.cluster.status().lastBackupAt, { timeout: 60_000 });
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.doUnmock("@octopii/store-lmdb");
});
afterAll(() => app.node.close());

const limitMemory = () => vi.spyOn(process, "constrainedMemory").mockReturnValue(16);
const verify = () => octopii("backup", "verify", destination);

it("replays a small store in memory", async () => {
  expect(await verify()).toMatchObject({ code: 0, stderr: expect.stringMatching(/^Read rev/) });
});

it("verifies, reads and reverts a store on disk if it is large for the memory", async () => {
  const client = connectAdmin({ addresses: [`${app.admin[1]}`], certificates: `${app.admin[3]}` });
  await client.edit([{ table: "things", key: "ada", value: 1 }]);
  const mistake = await client.edit([{ table: "things", key: "ada" }]);
  await client.close();
  const data = (line: string) => octopii("data", ...line.split(" "), ...app.admin);
  limitMemory();
  expect(await verify()).toMatchObject({ code: 0, stderr: onDisk });
  expect(await data(`get things ada --at-revision ${mistake - 1}`)).toMatchObject({
    stdout: "1\n",
    stderr: onDisk,
  });
  expect(await data(`revert things --from ${mistake}`)).toMatchObject({
    stdout: "reverted ada\n",
    stderr: onDisk,
  });
});

it("warns and uses the memory if LMDB cannot be loaded", async () => {
  vi.doMock("@octopii/store-lmdb", () => Promise.reject(new Error("not installed")));
  limitMemory();
  expect(await verify()).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("install @octopii/store-lmdb"),
  });
});
