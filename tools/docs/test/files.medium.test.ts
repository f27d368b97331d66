import { join } from "node:path";
import { Readable } from "node:stream";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished, vi } from "vitest";
import { createNode, type Node } from "../../../packages/core/src/index.js";
import { compileExample } from "../example.js";
import { loadExample } from "./load-example.js";

/** Loads the page's modules, and starts a node with its state machine. */
async function start() {
  const example = loadExample("docs/build/files.md", "// uploads.ts");
  const page = await import(compileExample(example));
  const { download } = await import(join(example.directory, "download.js"));
  const members = [{ id: 1, address: `127.0.0.1:${await reservePort()}` }];
  const certificates = join(example.directory, "certificates");
  const directory = join(example.directory, "data");
  const node: Node = createNode(
    { cluster: "development", id: 1, members, directory, certificates, dev: true },
    { stateMachine: page.uploads.create() },
  );
  await node.start();
  onTestFinished(() => node.close());
  return { ...page, download, node };
}

it("serves whole files and ranges", async () => {
  const { download, node } = await start();
  const { checksum } = await node.files.put("digits", Buffer.from("0123456789"));
  await node.files.put("empty", Buffer.alloc(0));
  async function get(headers: Record<string, string>, name = "digits", method = "GET") {
    const request = new Request("http://localhost", { headers, method });
    const response: Response = await download(node.files, name, request);
    const fields = ["Content-Length", "Content-Range"].map((field) => response.headers.get(field));
    return [response.status, await response.text(), ...fields];
  }
  const whole = [200, "0123456789", "10", null];
  const tail = [206, "789", "3", "bytes 7-9/10"];
  expect(await get({})).toEqual(whole);
  expect(await get({ Range: "bytes=0-0" })).toEqual([206, "0", "1", "bytes 0-0/10"]);
  expect(await get({ Range: "bytes=7-99" })).toEqual(tail);
  expect(await get({ Range: "bytes=7-", "If-Range": `"${checksum}"` })).toEqual(tail);
  expect(await get({ Range: "bytes=7-", "If-Range": '"other"' })).toEqual(whole);
  expect(await get({ Range: "bytes=0-1,4-5" })).toEqual(whole);
  expect(await get({ Range: "bytes=10-" })).toEqual([416, "", null, null]);
  expect(await get({}, "digits", "HEAD")).toEqual([200, "", "10", null]);
  expect(await get({}, "empty")).toEqual([200, "", "0", null]);
  expect(await get({}, "absent")).toEqual([404, "", null, null]);

  const replaced = await node.files.stat("digits");
  await node.files.put("digits", Buffer.from("01"), { replace: true });
  vi.spyOn(node.files, "stat").mockResolvedValueOnce(replaced);
  expect(await get({})).toEqual([200, "01", "2", null]);
});

it("sweeps the file of an upload that was removed while it ran, and no other", async () => {
  const { uploads, upload, sweep, node } = await start();
  const kept = await upload(node, Readable.from([Buffer.from("kept")]));
  const put = vi.spyOn(node.files, "put");
  async function* removeRecord() {
    await uploads.client(node).remove(put.mock.calls[0]?.[0]);
    yield Buffer.from("orphan");
  }
  await expect(upload(node, removeRecord())).rejects.toThrow("The upload was removed.");
  expect(await node.files.list()).toHaveLength(2);
  await sweep(node);
  expect(await node.files.list()).toMatchObject([{ name: kept }]);
});
