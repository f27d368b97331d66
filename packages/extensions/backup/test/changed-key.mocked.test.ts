import { expect, it, vi } from "vitest";
import { start } from "./support/start-cluster.ts";

// The real cipher needs the real event loop, which a simulated cluster does not wait for.
vi.mock("../src/io/encryption.ts", () => ({
  withEncryption: async (destination: unknown) => destination,
}));

it("uploads nothing with a new public key until a claim starts a new history", async () => {
  const cluster = await start({ publicKey: "age1old" }, { size: 1 });
  const { destination } = cluster;
  await cluster.write(1);
  cluster.crash(1);
  const objects = new Map(destination.objects);
  await cluster.startNode(1, { options: { backup: { destination, publicKey: "age1new" } } });
  await cluster.write(1);
  expect(cluster.getAlarms()[0]?.message).toMatch(/another public key.*octopii backup claim/);
  expect(destination.objects).toEqual(objects);

  await cluster.run(cluster.leader().claimBackup());
  await cluster.write(1);
  expect(cluster.getAlarms()).toEqual([]);
  expect(await cluster.list()).toHaveLength(2);
  expect((await cluster.replay()).rows).toEqual(cluster.acknowledged);
});
