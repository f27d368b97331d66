import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { inspectNode, keyValueStore, recoverCluster } from "../../src/index.ts";
import { readAll } from "./support.ts";

type Cluster = ReturnType<typeof createCluster>;

/** "b" is too large for the log, which would otherwise count as a copy. */
const contents = { a: Buffer.from("a"), b: Buffer.alloc(140_000, "b") };
const isCopy = (path: string): boolean => path.startsWith("/data/blobs/");
const listCopies = (cluster: Cluster, id: number): string[] =>
  [...cluster.image(id).keys()].filter(isCopy).sort();

/** Stores "a" before a snapshot and "b" after it, deletes a third file, and stops all nodes. */
async function createStoppedCluster(): Promise<Cluster> {
  const cluster = createCluster(keyValueStore, { simulation: { microtasks: "portable" } });
  await cluster.start();
  const { files } = await cluster.elect();
  for (const name of ["a", "deleted"]) await cluster.run(files.put(name, Buffer.from(name)));
  await cluster.world.runFor(1_000);
  for (const node of cluster.nodes) await cluster.run(node.snapshot());
  await cluster.run(files.delete("deleted"));
  await cluster.world.runFor(3_000);
  await cluster.run(files.put("b", contents.b));
  await cluster.world.runFor(1_000);
  cluster.crash(1, 2, 3);
  expect(listCopies(cluster, 1)).toHaveLength(2);
  return cluster;
}

function remove(cluster: Cluster, id: number, matches: (path: string) => boolean): void {
  cluster.tamper(id, (image) => {
    for (const path of [...image.keys()].filter(matches)) image.delete(path);
  });
}

/** Starts and stops node 1 with a damaged `node.json`. */
async function quarantine(cluster: Cluster): Promise<void> {
  cluster.tamper(1, (image) => image.set("/data/node.json", Buffer.from("damaged")));
  await cluster.start(1);
  await cluster.world.runFor(3_000);
  cluster.crash(1);
  expect([...cluster.image(1).keys()]).toContain("/data/quarantine/1/node.json");
}

it("keeps the copies through a quarantine, and serves them after a recovery", async () => {
  const cluster = await createStoppedCluster();
  await quarantine(cluster);
  const info = await cluster.run(
    recoverCluster(cluster.getOptions(1), cluster.getProcess(1).restart()),
  );
  expect(info.missingFiles).toBeUndefined();
  cluster.crash(1);
  await cluster.start(1);
  const { files } = await cluster.elect();
  for (const [name, bytes] of Object.entries(contents))
    expect(await cluster.run(readAll(files, name))).toEqual(bytes);
});

describe("a directory with nothing but copies", () => {
  it.each(["is new", "has waited for a bootstrap"])("creates no cluster if it %s", async (how) => {
    const cluster = await createStoppedCluster();
    const copies = [...cluster.image(2)].filter(([path]) => isCopy(path));
    cluster.wipe(1, 2, 3);
    if (how !== "is new") await cluster.start(2);
    cluster.crash(2);
    cluster.tamper(2, (image) => {
      for (const [path, bytes] of copies) image.set(path, bytes);
    });
    await cluster.start();
    await cluster.expectNoLeader(5_000);
    expect(listCopies(cluster, 2)).toHaveLength(2);
  });

  it("is repaired by the other members", async () => {
    const cluster = await createStoppedCluster();
    remove(cluster, 2, (path) => !isCopy(path));
    await cluster.start();
    await cluster.world.runUntil(() => {
      const { isRecovering, files } = cluster.node(2).status();
      return !isRecovering && files?.isComplete === true;
    });
    expect(listCopies(cluster, 2)).toEqual(listCopies(cluster, 1));
  });
});

it.each(["intact", "quarantined"])(
  "lists the files that a survivor lacks, if its log is %s",
  async (log) => {
    const cluster = await createStoppedCluster();
    if (log === "quarantined") await quarantine(cluster);
    const inspect = async () => {
      const info = await cluster.run(
        inspectNode(cluster.getOptions(1), cluster.getProcess(1).restart()),
      );
      cluster.crash(1);
      return info.missingFiles;
    };
    remove(cluster, 1, isCopy);
    expect(await inspect()).toEqual(["a", "b"]);
    cluster.tamper(1, (image) => {
      for (const [path, bytes] of cluster.image(2)) if (isCopy(path)) image.set(path, bytes);
    });
    expect(await inspect()).toBeUndefined();
  },
);
