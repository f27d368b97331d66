import { join } from "node:path";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../packages/core/src/index.ts";
import { loadExample } from "./load-example.ts";

it("runs the page's routes on a node", async () => {
  const example = loadExample("docs/build/files.md", "// routes.ts");
  const { createRoutes } = await import(join(example.directory, example.file));
  const { catalog } = await import(join(example.directory, "catalog.ts"));
  const members = [{ id: 1, address: `127.0.0.1:${await reservePort()}` }];
  const certificates = join(example.directory, "certificates");
  const directory = join(example.directory, "data");
  const node: Node = createNode(
    { cluster: "development", id: 1, members, directory, certificates, dev: true },
    { stateMachine: catalog.create() },
  );
  await node.start();
  onTestFinished(() => node.close());
  const app = createRoutes(catalog.client(node), node.files);
  async function send(init: RequestInit) {
    const response: Response = await app.request("/photos/1", init);
    return [response.status, await response.text()];
  }
  expect((await send({}))[0]).toBe(404);
  expect(await send({ method: "PUT", body: "0123456789" })).toEqual([204, ""]);
  expect((await send({ method: "PUT", body: new Uint8Array(10e6 + 1) }))[0]).toBe(413);
  expect(await send({})).toEqual([200, "0123456789"]);
  expect(await send({ headers: { Range: "bytes=7-" } })).toEqual([206, "789"]);
  expect((await send({ headers: { Range: "bytes=7-", "If-Match": '"other"' } }))[0]).toBe(412);
});
