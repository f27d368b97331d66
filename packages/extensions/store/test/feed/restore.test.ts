import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { defineStore } from "../../src/index.ts";
import { board, take } from "./board.ts";

/** Runs single-node clusters one after another, on one machine. */
async function createMachine() {
  const cluster = await startCluster(board, { size: 1, options: { directory: "/old" } });
  const { world, run } = cluster;
  const open = (directory: string) => {
    const node = cluster.node(1);
    const write = async (): Promise<number> => {
      await run(node.commands.write([["key", directory]]));
      return run(node.queries.revision());
    };
    return { node, write };
  };
  const restore = async (directory: string, definition = board) => {
    await cluster.restore("/a.backup", directory, definition);
    return open(directory);
  };
  return { cluster, world, run, restore, ...open("/old") };
}

it.each([0, 2])(
  "moves revisions past all earlier ones and rejects their watches (%i writes)",
  async (writes) => {
    const { run, restore, node, write } = await createMachine();
    for (let i = 0; i < writes; i++) await write();
    await run(node.backup("/a.backup"));
    const issued = [await write(), await write()];
    for (const directory of ["/first", "/second"]) {
      const restored = await restore(directory);
      const revision = await restored.write();
      expect(revision).toBeGreaterThan(Math.max(...issued));
      for (const afterRevision of [writes, ...issued])
        await expect(
          run(take(restored.node.watch("notes", { afterRevision }), 1)),
        ).rejects.toMatchObject({
          code: "OCTOPII_STORE_REVISION_UNAVAILABLE",
        });
      issued.push(revision, await restored.write());
    }
  },
);

it("rejects the backup of another store, and then refuses to start", async () => {
  const { cluster, run, restore, node } = await createMachine();
  await run(node.backup("/a.backup"));
  await expect(
    restore("/new", defineStore({ name: "other", tables: {} }) as never),
  ).rejects.toMatchObject({
    code: "OCTOPII_STATE_MACHINE_MISMATCH",
  });
  await expect(cluster.start(1)).rejects.toThrow("A restore into /new has not finished");
});
