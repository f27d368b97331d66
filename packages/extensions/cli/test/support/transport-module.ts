import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { octopii } from "./in-process.ts";

export const mode = 0o700;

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
export function writeModule(directory: string, name: string, text = source) {
  const folder = join(directory, name);
  const [module, config] = [join(folder, "transport.mjs"), join(folder, "client.json")];
  mkdirSync(folder, { recursive: true, mode });
  writeFileSync(module, text, { mode });
  writeFileSync(config, JSON.stringify({ transport: "./transport.mjs" }), { mode });
  return { folder, module, config };
}

/** Expects each command to refuse the configuration, without loading the module. */
export async function expectRefusal(
  { folder, config }: ReturnType<typeof writeModule>,
  why: string,
) {
  for (const args of [["status"], ["node"], ["send", config, "--to", "127.0.0.1:1"]])
    expect(await octopii(...args, "--config", config)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(why),
    });
  expect(existsSync(join(folder, "loaded"))).toBe(false);
}
