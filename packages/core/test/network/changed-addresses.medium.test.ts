import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import { bytes, createRecordingLogger, createTestNode } from "../support/nodes.ts";

it.each([
  ["are new", (address: string) => address],
  // Each recorded address now leads to another member.
  [
    "are exchanged",

    (address: string) => address.replace(/^n(\d):7000$/, (_, id) => `n${(id % 3) + 1}:8000`),
  ],
])("recovers from the configuration when all addresses %s", async (_change, route) => {
  const { world, nodes, leader } = await startCluster(keyValueStore);
  // Records each address, as joining does.
  for (const { id } of nodes)
    for (const port of [7001, 7000])
      await world.runUntilSettled(leader().updateAddress(id, `n${id}:${port}`));
  await world.runFor(1_000);
  await world.runUntilSettled(Promise.all(nodes.map((node) => node.close())));

  const members = nodes.map(({ id }) => ({ id, address: `n${id}:8000` }));
  const { warnings, logger } = createRecordingLogger();
  const moved = members.map(({ id }) => {
    const process = world.process(`n${id}`).restart();
    const inner = process.transport;
    return createTestNode(
      process,
      id,
      keyValueStore(),
      [],
      { members },
      {
        logger,
        transport: {
          connect: (address, options) => inner.connect(route(address), options),
          listen: (options) => inner.listen(options),
          close: () => inner.close(),
        },
      },
    );
  });
  await world.runUntilSettled(Promise.all(moved.map((node) => node.start())));
  const first = moved[0] as Node;
  await world.runFor(10_000);
  await world.runUntilSettled(keyValueClient(first).put("k", bytes("v")));
  expect(warnings.join()).toContain("octopii members move");
  expect(first.status().members).toMatchObject(
    members.map(({ id }) => ({ address: `n${id}:7000` })),
  );

  for (const { id, address } of members)
    await world.runUntilSettled(first.updateAddress(id, address));
  await world.runUntilSettled(keyValueClient(first).put("k", bytes("w")));
  expect(first.status().members).toMatchObject(members);
});
