/** A store with uploads: its index of references, its backup and its export. */
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import {
  defineStore,
  restoreNode,
  type StoreNode,
  table,
} from "../../../packages/extensions/store/src/index.ts";
import type { World } from "../../../packages/testkit/testing/src/index.ts";
import { decodeText, encodeText, type Format } from "../fixture.ts";
import {
  connectStoreAdmin,
  copyDisk,
  getNodeOptions,
  getSystem,
  simulate,
  sleep,
  spawn,
  startStore,
} from "../simulation.ts";
import { createExport, readExport } from "./store-values.ts";

const graceMs = 2_000;
const collectionMs = 4 * graceMs;
/** The delay of the timer and the job. */
const laterMs = 20_000;

const album = defineStore({
  name: "album",
  files: { graceMs },
  tables: { photos: table<unknown>() },
  commands: {
    set: ({ db }, [key, value]: [string, unknown]) => db.photos.set(key, value),
    remove: ({ db }, key: string) => db.photos.delete(key),
    drop: (_, _ref: string) => undefined,
    dropLater: ({ schedule }, ref: string) =>
      schedule({ key: "later", afterMs: laterMs }, "drop", ref),
    printLater: ({ enqueue }, ref: string) => enqueue("print", ref, { delayMs: laterMs }),
  },
  queries: { list: ({ db }) => db.photos.range() },
  jobs: { print: { retentionMs: 1_000, run: async (_ref: string) => undefined } },
});
type Album = StoreNode<typeof album>;

/** The ways in which a row contains a reference. Each row's upload has the row's key as content. */
const rows: Readonly<Record<string, (ref: string) => unknown>> = {
  bytes: encodeText,
  field: (photo) => ({ photo }),
  text: (ref) => `<img src="/files/${ref}">`,
};

/** The reference of each upload, by its content. */
type Refs = Record<string, string>;

async function fillAlbum(node: Album): Promise<Refs> {
  const refs: Refs = {};
  async function upload(content: string): Promise<string> {
    refs[content] = await node.files.upload(encodeText(content));
    return refs[content];
  }
  for (const [key, createRow] of Object.entries(rows)) {
    await node.commands.set([key, createRow(await upload(key))]);
    if (key === "field") await node.cluster.snapshot();
  }
  await node.commands.dropLater(await upload("timer"));
  await node.commands.printLater(await upload("job"));
  await node.commands.set(["gone", await upload("unused")]);
  await node.commands.remove("gone");
  return refs;
}

/**
 * The collector reads only the index, so it keeps a file only if it understands the entries. It
 * deletes a removed row's file only if the current code derives the recorded entry from that row.
 */
async function verifyAlbum(world: World, node: Album, refs: Refs): Promise<void> {
  async function expectKept(afterMs: number, contents: readonly string[]): Promise<void> {
    await sleep(world, afterMs);
    const names = (await node.files.list({ prefix: "octopii-file-" })).map(({ name }) => name);
    assert.deepEqual(names, contents.map((content) => refs[content]).sort());
  }
  const keys = Object.keys(rows);
  await expectKept(0, Object.keys(refs));
  await expectKept(collectionMs, [...keys, "timer", "job"]);
  await expectKept(laterMs, keys);

  assert.deepEqual(
    await node.queries.list(),
    keys.map((key) => ({ key, value: rows[key]?.(refs[key] as string) })),
  );
  for (const key of keys) assert.equal(await text(await node.files.open(refs[key] as string)), key);
  assert.equal(await node.files.upload(encodeText("text")), refs.text, "The key is lost.");
  await assert.rejects(node.commands.set(["new", refs.unused]), {
    code: "OCTOPII_CORE_FILE_NOT_FOUND",
  });

  // The leader has written by now, so it has loaded its filter of rows, and relies on it.
  for (const key of keys) await node.commands.remove(key);
  await expectKept(collectionMs, []);
}

export const storeUploads: Format = {
  record: () =>
    simulate(async (world) => {
      const process = spawn(world, 1);
      const node = await startStore(process, album);
      const refs = await fillAlbum(node);
      const admin = connectStoreAdmin(world);
      const page = await admin.page({ table: "photos" });
      const exported = createExport(await admin.describe(), "photos", page.rows);
      // A backup may compact the log, so the directory is copied first.
      const files = new Map([...copyDisk(process), ...exported]);
      files.set("refs.json", encodeText(JSON.stringify(refs)));
      await node.backup("/album.backup");
      return files.set("album.backup", copyDisk(process).get("album.backup") as Uint8Array);
    }),
  async verify(files) {
    const refs: Refs = JSON.parse(decodeText(files.get("refs.json")));
    await simulate(async (world) =>
      verifyAlbum(world, await startStore(spawn(world, 1, files), album), refs),
    );

    await simulate(async (world) => {
      const process = spawn(world, 1, new Map([...files].filter(([path]) => !path.includes("/"))));
      await restoreNode(album, "/album.backup", getNodeOptions(1, 1), getSystem(process));
      await verifyAlbum(world, await startStore(process, album), refs);
    });

    // An export has the references, but not the files, so it returns to the cluster that has them.
    const exported = await readExport(files);
    await simulate(async (world) => {
      const node = await startStore(spawn(world, 1, files), album);
      for (const key of Object.keys(rows)) await node.commands.remove(key);
      const batch = { rows: exported.rows, ifExists: "fail", validation: "lenient" } as const;
      await connectStoreAdmin(world).importRows(batch);
      await verifyAlbum(world, node, refs);
    });
  },
};
