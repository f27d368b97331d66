import { createSimulation } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { expect, it } from "vitest";
import { createStoreNode, defineStore, restoreNode } from "../../src/index.js";
import { board, take } from "./board.js";

/** Runs single-node clusters one after another, on one machine. */
async function createMachine() {
  await prepareWalrus();
  const world = createSimulation({ seed: 1 });
  const run = <T>(promise: Promise<T>): Promise<T> => world.runUntilSettled(promise);
  let host = world.process("n1", { identity: { name: "n1", cluster: "test", nodeId: 1 } });
  const members = [{ id: 1, address: "n1:7000" }];
  const getOptions = (directory: string) => ({
    id: 1,
    cluster: "test",
    directory,
    members,
    tickMs: 20,
  });
  const start = async (directory: string) => {
    const { clock, scheduler, random, fileSystem, transport } = host;
    const node = createStoreNode(board, getOptions(directory), {
      clock,
      scheduler,
      random,
      fileSystem,
      transport,
    });
    await run(node.start());
    const write = async (): Promise<number> => {
      await run(node.commands.write([["key", directory]]));
      return run(node.queries.revision());
    };
    return { node, write };
  };
  const restore = async (directory: string, definition = board) => {
    host.crash();
    host = host.restart();
    await run(restoreNode(definition, "/a.backup", getOptions(directory), host));
    return start(directory);
  };
  return { world, run, restore, ...(await start("/old")) };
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

it("rejects the backup of another store", async () => {
  const { run, restore, node } = await createMachine();
  await run(node.backup("/a.backup"));
  await expect(
    restore("/new", defineStore({ name: "other", tables: {} }) as never),
  ).rejects.toMatchObject({
    code: "OCTOPII_STATE_MACHINE_MISMATCH",
  });
});
