import type { FileSystem } from "@octopii/interfaces";
import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { expect, it } from "vitest";
import { keyValueStore, recoverCluster, restoreBackup } from "../../src/index.ts";

const photo = Buffer.alloc(2_000_000, "photo");

async function savePhoto(fileSystem: FileSystem, directory: string): Promise<void> {
  await fileSystem.makeDirectory(`${directory}/files`);
  // A quarantine moves the node's own files with this extension.
  const file = await fileSystem.open(`${directory}/files/photo.snapshot`, { mode: "create" });
  await file.write([photo], 0);
  await file.sync();
  await file.close();
  for (const path of [`${directory}/files`, directory, "/"]) await fileSystem.syncDirectory(path);
}

/** Bootstraps three nodes whose data directories hold only the folder. */
async function start() {
  const cluster = withWrites(createCluster(keyValueStore));
  for (const id of [1, 2, 3])
    await cluster.run(savePhoto(cluster.getProcess(id).fileSystem, "/data"));
  await cluster.start(1, 2, 3);
  await cluster.write(3);
  const hasPhoto = (id: number, directory = "/data") =>
    photo.equals(cluster.image(id).get(`${directory}/files/photo.snapshot`) ?? new Uint8Array());
  return { cluster, hasPhoto };
}

it("keeps the folder through a bootstrap, a quarantine and a recovery", async () => {
  const { cluster, hasPhoto } = await start();
  cluster.crash(1);
  cluster.tamper(1, (image) => image.set("/data/node.json", Buffer.from("damaged")));
  await cluster.start(1);
  await cluster.expectAllWrites(1);
  expect([...cluster.image(1).keys()]).toContain("/data/quarantine/1/node.json");
  cluster.crash(1, 2, 3);
  await cluster.run(recoverCluster(cluster.getOptions(2), cluster.getProcess(2).restart()));
  expect([1, 2, 3].map((id) => hasPhoto(id))).toEqual([true, true, true]);
});

it("does not walk the folder to measure the disk", async () => {
  const { cluster } = await start();
  const { fileSystem } = cluster.getProcess(1);
  const readDirectory = fileSystem.readDirectory.bind(fileSystem);
  const listed = new Set<string>();
  fileSystem.readDirectory = (path, page) => {
    listed.add(path);
    return readDirectory(path, page);
  };
  await cluster.write(1);
  await cluster.world.runFor(3_000);
  expect(listed).toContain("/data");
  expect(listed).not.toContain("/data/files");
  expect(cluster.node(1).status().disk?.directoryBytes).toBeLessThan(photo.length);
});

it("omits the folder from a backup, and restores beside it, also after a failure", async () => {
  const { cluster, hasPhoto } = await start();
  const host = cluster.getProcess(1);
  await cluster.run(cluster.node(1).backup("/a.backup"));
  expect(Buffer.from(cluster.image(1).get("/a.backup") as Uint8Array).includes("photo")).toBe(
    false,
  );
  await cluster.run(savePhoto(host.fileSystem, "/new"));
  const members = [{ id: 1, address: "n1:7000" }];
  const options = { id: 1, cluster: "test", directory: "/new", members };
  await expect(cluster.run(restoreBackup("/missing", options, host))).rejects.toMatchObject({
    code: "OCTOPII_CORE_BACKUP_INVALID",
  });
  await cluster.run(restoreBackup("/a.backup", options, host));
  cluster.crash(1, 2, 3);
  await cluster.startNode(1, { options });
  await cluster.expectAllWrites(1);
  expect(hasPhoto(1, "/new")).toBe(true);
});
