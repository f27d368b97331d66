import { writeFileSync } from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { issueClientCertificate } from "@octopii/certificates";
import { coordinationStore } from "@octopii/coordination";
import { createStoreNode } from "@octopii/store";
import { expect, it, onTestFinished } from "vitest";
import { connectStore, readClientConfig } from "../src/config/client-config.ts";
import { readNodeConfig } from "../src/config/node-config.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii, statusOfRunningNodes } from "./support/in-process.ts";
import { createSingleNode } from "./support/single-node.ts";

const root = temporaryDirectory();

/** Starts a node on TCP. `configure` writes a client configuration and returns its path. */
async function start(name: string, changes: Readonly<Record<string, unknown>> = {}) {
  const { directory, port, authority, ...files } = await createSingleNode(join(root, name));
  const options = readNodeConfig(files.configure("node", { transport: "tcp", ...changes }));
  const node = createStoreNode(coordinationStore, options);
  onTestFinished(() => node.close());
  await node.start();
  await node.commands.kvPut({ key: "a", value: "1" });
  const own = await issueClientCertificate(authority, { cluster: "lone", name: "app" });
  writeFileSync(join(directory, "client.pem"), own.certificate);
  writeFileSync(join(directory, "client.key"), own.privateKey);
  const configure = (dialed = port, connectTimeoutMs = 5_000): string => {
    const path = join(directory, "client.json");
    const config = {
      cluster: "lone",
      addresses: [`127.0.0.1:${dialed}`],
      transport: "tcp",
      connectTimeoutMs,
      certificate: "client.pem",
      privateKey: "client.key",
      authorities: "authority.pem",
    };
    writeFileSync(path, JSON.stringify(config));
    return path;
  };
  return { node, port, configure };
}

it("lists keys across pages, and resumes a limited listing", async () => {
  const { node, configure } = await start("keys");
  const keys = ["a", "b", "c", "d"];
  // Large values end a page early.
  const value = new Uint8Array(600_000);
  for (const key of [...keys, "e", "f"]) await node.commands.kvPut({ key, value });
  const config = configure();
  const list = async (...args: string[]): Promise<string> =>
    (await octopii("kv", "keys", "--config", config, ...args)).stdout;
  expect(JSON.parse(await list("--json", "--limit", "5"))).toEqual({
    keys: [...keys, "e"],
    next: "e",
  });
  expect(await list("--after", "e")).toBe("f\n");
});

it("shows a node as up if it drops a connection and is slow to accept the next", async () => {
  const { port, configure } = await start("slow");
  let count = 0;
  const proxy = createServer((socket) => {
    socket.on("error", () => undefined);
    if (count++ % 2 === 0) socket.destroy();
    else
      setTimeout(
        () => pipeline(socket, createConnection(port, "127.0.0.1"), socket, () => undefined),
        100,
      );
  });
  onTestFinished(() => void proxy.close());
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  const config = configure((proxy.address() as AddressInfo).port, 50);
  expect(await statusOfRunningNodes("--config", config)).toMatchObject({ code: 0 });
});

it("reports a node that has reached maxClients", async () => {
  const { configure } = await start("full", { maxClients: 1 });
  const config = configure();
  const client = await connectStore(await readClientConfig(config));
  onTestFinished(() => client.close());
  await client.queries.kvGet("a");
  expect((await statusOfRunningNodes("--config", config)).stdout).toMatch(/\bfull\b/);
  expect(await octopii("kv", "get", "a", "--config", config)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("too many clients (maxClients is 1)"),
  });
});
