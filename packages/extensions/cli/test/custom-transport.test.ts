import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { coordinationStore } from "@octopii/coordination";
import { startNode } from "@octopii/store";
import { expect, it, onTestFinished, vi } from "vitest";
import { readNodeConfig } from "../src/config/node-config.js";
import { temporaryDirectory } from "./support/directories.js";
import { octopii } from "./support/in-process.js";
import { writeClient } from "./support/lossy-node.js";
import { createSingleNode } from "./support/single-node.js";

const directory = temporaryDirectory();
const mode = 0o700;

/** Listens on another port than it is given, so that no built-in transport can reach it. */
const source = `
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
writeFileSync(new URL("loaded", import.meta.url), "");
let server;
export default {
  dial: () => connect(server.address().port, "127.0.0.1"),
  async listen({ host, port, accept }) {
    server = createServer(accept).listen(0, "127.0.0.1");
    await once(server, "listening");
    return { host, port, close: () => void server.close() };
  },
};`;

/** Writes the module, and a configuration that names it. */
function writeModule(name: string, text = source) {
  const folder = join(directory, name);
  const [module, config] = [join(folder, "transport.mjs"), join(folder, "client.json")];
  mkdirSync(folder, { recursive: true, mode });
  writeFileSync(module, text, { mode });
  writeFileSync(config, JSON.stringify({ transport: "./transport.mjs" }), { mode });
  return { folder, module, config };
}

async function expectRefusal({ folder, config }: ReturnType<typeof writeModule>, why: string) {
  for (const args of [["status"], ["node"], ["send", config, "--to", "127.0.0.1:1"]])
    expect(await octopii(...args, "--config", config)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(why),
    });
  expect(existsSync(join(folder, "loaded"))).toBe(false);
}

it("reaches a node through a module in a variable, a flag or a configuration", async () => {
  const { module } = writeModule("good");
  const files = await createSingleNode(join(directory, "node"));
  vi.stubEnv("OCTOPII_TRANSPORT", module);
  onTestFinished(() => void vi.unstubAllEnvs());
  const options = readNodeConfig(files.configure("node", { transport: undefined }));
  await using _node = await startNode(coordinationStore, options);
  const config = await writeClient(directory, "lone", files.authority, options.members ?? []);
  expect(
    await octopii("kv", "put", "a", "b", "--config", config, "--transport", module),
  ).toMatchObject({ code: 0 });
  const fields = JSON.parse(readFileSync(config, "utf8"));
  writeFileSync(config, JSON.stringify({ ...fields, transport: "./good/transport.mjs" }));
  chmodSync(config, mode);
  expect((await octopii("kv", "get", "a", "--config", config)).stdout.trim()).toBe("b");
  expect(await octopii("status", "--config", config)).toMatchObject({ code: 0 });
});

it("runs no code for a configuration that commands discover", async () => {
  await expectRefusal(writeModule(".octopii/dev"), "may not run code");
});

it("runs no code from a directory", async () => {
  const files = writeModule("package");
  writeFileSync(join(files.folder, "package.json"), JSON.stringify({ main: "transport.mjs" }));
  writeFileSync(files.config, JSON.stringify({ transport: "./" }));
  await expectRefusal(files, "is not a file");
});

for (const part of ["config", "module", "folder"] as const) {
  it(`runs no code if others can write the ${part}`, async () => {
    const files = writeModule(`writable-${part}`);
    chmodSync(files[part], 0o777);
    await expectRefusal(files, "another user can change");
  });

  it(`runs no code if another user owns the ${part}`, async ({ skip }) => {
    skip(process.geteuid?.() !== 0, "only root can give a file to another user");
    const files = writeModule(`foreign-${part}`);
    chownSync(files[part], 12_345, 12_345);
    await expectRefusal(files, "another user can change");
  });
}

it("explains an unusable --transport", async () => {
  for (const [value, problem] of [
    ["ws", "must be auto, quic, tcp or ./MODULE.js"],
    ["./missing.js", "Cannot find module"],
    [writeModule("empty", "export default {};").module, "with dial(), listen()"],
  ] as const)
    expect(await octopii("node", "--transport", value)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(problem),
    });
});
