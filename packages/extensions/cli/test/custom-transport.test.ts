import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { coordinationStore } from "@octopii/coordination";
import { startNode } from "@octopii/store";
import { expect, it, onTestFinished, vi } from "vitest";
import { readNodeConfig } from "../src/config/node-config.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { writeClient } from "./support/lossy-node.ts";
import { createSingleNode } from "./support/single-node.ts";
import { expectRefusal, mode, writeModule } from "./support/transport-module.ts";

const directory = temporaryDirectory();
const noOwners = "On Windows, a configuration may not name a transport module.";

it("reaches a node through a module in a variable, a flag or a configuration", async ({ skip }) => {
  const { module } = writeModule(directory, "good");
  const files = await createSingleNode(join(directory, "node"));
  vi.stubEnv("OCTOPII_TRANSPORT", module);
  onTestFinished(() => void vi.unstubAllEnvs());
  const options = readNodeConfig(files.configure("node", { transport: undefined }));
  await using _node = await startNode(coordinationStore, options);
  const config = await writeClient(directory, "lone", files.authority, options.members ?? []);
  expect(
    await octopii("kv", "put", "a", "b", "--config", config, "--transport", module),
  ).toMatchObject({ code: 0 });
  skip(process.platform === "win32", noOwners);
  const fields = JSON.parse(readFileSync(config, "utf8"));
  writeFileSync(config, JSON.stringify({ ...fields, transport: "./good/transport.mjs" }));
  chmodSync(config, mode);
  expect((await octopii("kv", "get", "a", "--config", config)).stdout.trim()).toBe("b");
  expect(await octopii("status", "--config", config)).toMatchObject({ code: 0 });
});

it("runs no code for a configuration that commands discover", async () => {
  await expectRefusal(writeModule(directory, ".octopii/dev"), "may not run code");
});

it("runs no code from a directory", async () => {
  const files = writeModule(directory, "package");
  writeFileSync(join(files.folder, "package.json"), JSON.stringify({ main: "transport.mjs" }));
  writeFileSync(files.config, JSON.stringify({ transport: "./" }));
  await expectRefusal(files, "is not a file");
});

for (const part of ["config", "module", "folder"] as const) {
  it(`runs no code if others can write the ${part}`, async ({ skip }) => {
    skip(process.platform === "win32", noOwners);
    const files = writeModule(directory, `writable-${part}`);
    chmodSync(files[part], 0o777);
    await expectRefusal(files, "another user can change");
  });
}

it("explains an unusable --transport", async () => {
  for (const [value, problem] of [
    ["ws", "must be auto, quic, tcp or ./MODULE.js"],
    ["./missing.js", "Cannot find module"],
    [writeModule(directory, "empty", "export default {};").module, "with dial(), listen()"],
  ] as const)
    expect(await octopii("node", "--transport", value)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(problem),
    });
});
