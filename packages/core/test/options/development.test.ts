import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { expect, it, onTestFinished } from "vitest";
import {
  connect,
  createNode,
  keyValueClient,
  keyValueStore,
  readEnvironment,
} from "../../src/index.ts";
import type { EmbeddedNode } from "../../src/node/node.ts";

const members = [1, 2].map((id) => ({ id, address: `127.0.0.1:700${id}` }));
const single = { cluster: "development", id: 1, members: members.slice(0, 1), dev: true };
const create = (options: object) =>
  createNode({ ...single, directory: "unused", ...options }, { stateMachine: keyValueStore() });

it("creates development certificates once, and restarts with them", async () => {
  const root = await mkdtemp(`${tmpdir()}/octopii-dev-`);
  onTestFinished(() => rm(root, { recursive: true }));
  const options = {
    directory: `${root}/data`,
    certificates: `${root}/tls`,
    listenAddress: "127.0.0.1:0",
  };
  for (const expected of [null, Uint8Array.of(1)]) {
    const node = create(options);
    await node.start();
    try {
      expect(await keyValueClient(node).get("a")).toEqual(expected);
      await keyValueClient(node).put("a", Uint8Array.of(1));
    } finally {
      await node.close();
    }
  }
  expect(await readdir(`${root}/tls`)).toEqual(["dev-1.pem"]);
});

it("serves a client with dev", async () => {
  const root = await mkdtemp(`${tmpdir()}/octopii-dev-`);
  onTestFinished(() => rm(root, { recursive: true }));
  const certificates = `${root}/tls`;
  const node = create({ directory: `${root}/data`, certificates, listenAddress: "127.0.0.1:0" });
  onTestFinished(() => node.close());
  await node.start();
  const client = await connect({
    addresses: [(node as EmbeddedNode).listenAddress],
    dev: true,
    certificates,
  });
  onTestFinished(() => client.close());
  await keyValueClient(client).put("a", Uint8Array.of(1));
  expect(await keyValueClient(client).get("a")).toEqual(Uint8Array.of(1));
});

it.each([
  [{ cluster: "shop" }, "only for node 1"],
  [{ id: 2, members }, "only for node 1"],
  [{ id: 3, members }, "Run three nodes"],
  [{ credentials: { certificate: "", privateKey: "", authorities: "" } }, "cannot be combined"],
])("refuses dev with %j", (options, message) => {
  expect(() => create(options)).toThrow(message);
});

it("does not read dev from the environment", () => {
  const logger = { warn: () => undefined } as never;
  expect(readEnvironment({ variables: { OCTOPII_DEV: "true" }, logger })).toEqual({});
});
