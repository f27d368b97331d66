import { expect, it, vi } from "vitest";
import { FileCache } from "../../src/files/keeper/file-cache.ts";
import { FileCatalog } from "../../src/replication/file-catalog.ts";
import { createContent, mib, readAll, sha256, startFiles } from "./support.ts";

function create() {
  const catalog = new FileCatalog();
  const cache = new FileCache(catalog);
  const apply = (entry: Parameters<FileCatalog["apply"]>[1]) =>
    catalog.apply(catalog.index + 1, entry) as string;
  function put(name: string, bytes: Uint8Array): string {
    const content = { size: bytes.length, checksum: sha256(bytes) };
    const id = apply({
      type: "stage",
      tag: "0".repeat(16),
      name,
      createdAt: 0,
      node: 1,
      ...content,
    });
    apply({ type: "publish", id, ...content, replace: true });
    cache.offer(id, bytes);
    return id;
  }
  return { catalog, cache, apply, put, has: (id: string) => cache.read(id, 0, 1) !== undefined };
}

it("keeps at most 16 MiB, and evicts the file that was read longest ago", () => {
  const { put, has } = create();
  const bytes = new Uint8Array(mib / 4);
  const hot = put("hot", bytes);
  const ids = Array.from({ length: 100 }, (_, at) => {
    expect(has(hot)).toBe(true);
    return put(String(at), bytes);
  });
  expect(ids.filter(has)).toEqual(ids.slice(-62));
  expect(has(put("large", new Uint8Array(mib / 4 + 1)))).toBe(false);
});

it("keeps no content of a deleted or replaced file, even from a read that ends later", () => {
  const { cache, apply, put, has } = create();
  const bytes = createContent(100);
  const [deleted, replaced, kept] = [put("a", bytes), put("b", bytes), put("c", bytes)];
  apply({ type: "delete", id: deleted });
  put("b", createContent(100, 1));
  for (const id of [deleted, replaced]) cache.offer(id, bytes);
  expect([deleted, replaced, kept].map(has)).toEqual([false, false, true]);
});

it.each([4_096, 200_000])(
  "reads %i bytes from the disk once, and confirms each read",
  async (size) => {
    const { run, world, leader, follower, getProcess, settle } = await startFiles();
    const content = createContent(size);
    await run(leader().files.put("f", content));
    await settle();
    const [first, { id, files }] = [leader(), follower()];
    // A caller owns its chunks, and a range is not the whole file.
    expect(await run(readAll(files, "f", { end: 9 }))).toEqual(content.subarray(0, 10));
    for (const chunk of await run((await run(files.open("f"))).toArray())) chunk.fill(0);
    const open = vi.spyOn(getProcess(id).fileSystem, "open");
    for (const chunk of await run((await run(files.open("f"))).toArray())) chunk.fill(0);
    expect(sha256(await run(readAll(files, "f")))).toBe(sha256(content));
    expect(await run(readAll(files, "f", { start: 5, end: 9 }))).toEqual(content.subarray(5, 10));
    expect(await run(readAll(files, "f", { start: size + 1 }))).toHaveLength(0);
    expect(open.mock.calls.filter(([path]) => path.includes("/blobs/"))).toEqual([]);

    world.network.isolate(`n${id}`);
    await run(first.files.delete("f"));
    await expect(run(readAll(files, "f"))).rejects.toMatchObject({
      code: expect.stringMatching(/^OCTOPII_(UNAVAILABLE|TIMEOUT)$/),
    });
  },
);
