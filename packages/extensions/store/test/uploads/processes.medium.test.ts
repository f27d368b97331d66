import { createReadStream } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { connect, openStore } from "../../src/index.ts";
import { defineAlbum, notFound, read } from "./album.ts";

const album = defineAlbum();

it("shares files between openStore, a second process, a client and a job", async () => {
  const directory = join(createTestDirectory(), "data");
  await using store = openStore(album, { directory });
  // This call starts the node.
  const ref = await store.files.upload(new Blob(["photo"]));
  await store.start();
  // Another spelling of the directory selects another store, as if in a second process.
  await using second = openStore(album, { directory: `${directory}/.` });
  expect(await read(second.files, ref)).toBe("photo");
  await using client = connect<typeof album>({ directory });
  await client.commands.set(["a", await client.files.upload(Buffer.from("other"))]);
  await expect(client.commands.forge()).rejects.toMatchObject(notFound);
  const result = await client.jobs.wait(await second.jobs.enqueue("shout", ref));
  expect(await read(client.files, result as string)).toBe("PHOTO");
});

it("rejects an upload whose stream fails while the node is starting", async () => {
  const root = createTestDirectory();
  await using store = openStore(album, { directory: join(root, "data") });
  const upload = store.files.upload(createReadStream(join(root, "absent")));
  await expect(upload).rejects.toThrow(/ENOENT/);
});
