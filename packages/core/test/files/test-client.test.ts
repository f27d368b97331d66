import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import { defineStateMachine } from "../../src/index.ts";
import { defineAlbum, forged, notFound } from "./album.ts";
import { createContent, mib, readAll, sha256 } from "./support.ts";

const album = defineAlbum();

it("stores uploads, and refuses a reference without a file", async () => {
  const client = album.testClient();
  const photo = await client.files.upload(new Blob(["A photo"]));
  expect(await client.files.upload(Buffer.from("A photo"))).toBe(photo);
  await client.set([1, photo]);
  expect(await text(await client.files.open(photo, { start: 2, end: 4 }))).toBe("pho");
  await expect(client.set([2, forged])).rejects.toMatchObject(notFound);
  await expect(album.testClient().set([2, photo])).rejects.toMatchObject(notFound);
  await expect(client.files.open(forged)).rejects.toMatchObject(notFound);
  await expect(client.files.delete(photo)).rejects.toMatchObject({ code: "OCTOPII_INVALID_INPUT" });
  expect(await client.files.list()).toEqual([]);
});

it("has named files with a node's checks and errors", async () => {
  const { files } = album.testClient();
  const bytes = createContent(2 * mib);
  const info = await files.put("a", bytes);
  expect(info).toMatchObject({ name: "a", size: 2 * mib, checksum: sha256(bytes) });
  bytes.fill(0);
  const exists = { code: "OCTOPII_CORE_FILE_EXISTS" };
  await expect(files.put("a", bytes)).rejects.toMatchObject(exists);
  await expect(files.put("b", bytes, { maxBytes: 1 })).rejects.toThrow("maxBytes");
  await expect(files.put("b", bytes, { checksum: info.checksum })).rejects.toThrow("SHA-256");
  await expect(files.put("", bytes)).rejects.toThrow(TypeError);
  await expect(files.put("b", bytes, { signal: AbortSignal.abort() })).rejects.toThrow("abort");
  expect(sha256(await readAll(files, "a"))).toBe(info.checksum);
  expect(await files.list()).toEqual([info]);
  expect(await files.put("a", new Uint8Array(), { replace: true })).toEqual(await files.stat("a"));
  expect([await files.delete("a"), await files.delete("a")]).toEqual([true, false]);
});

it("accepts the references in the state that it is given", async () => {
  const client = album.testClient({ version: 1, state: { rows: new Map([[1, forged]]) } });
  await client.remove(1);
  await client.set([2, forged]);
  expect(await client.get(2)).toBe(forged);
});

it("keeps a handler that is named files, and adds no key", async () => {
  const folder = defineStateMachine({
    name: "folder",
    state: { refs: [] as string[] },
    commands: { add: ({ refs }, ref: string) => void refs.push(ref) },
    queries: { files: ({ refs }) => [...refs] },
  });
  const client = folder.testClient();
  const ref = await client.files.upload(Buffer.from("a"));
  await client.add(ref);
  expect(await client.files()).toEqual([ref]);
  expect(Object.keys(album.testClient())).toEqual(["set", "remove", "fill", "get"]);
});
