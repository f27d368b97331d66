import type { Random } from "@octopii/interfaces";
import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createClient, keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import { adminIdentity, bytes, text } from "../support/nodes.ts";

describe("a client connected to a member without a leader", () => {
  it("reads from another member if the first one was just partitioned", async () => {
    const { world, nodes, leader } = await startCluster(keyValueStore, { seed: 121 });
    await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("v")));
    const lost = nodes.find((node) => node !== leader()) as Node;
    const { transport, clock, scheduler } = world.process("client");
    const random = Object.assign(Object.create(world.process("client").random) as Random, {
      uint32: () => lost.id - 1,
    });
    const client = createClient(
      { addresses: members.map(({ address }) => address) },
      { transport, clock, scheduler, random },
    );
    world.network.partition(
      [`n${lost.id}`],
      members.filter(({ id }) => id !== lost.id).map(({ id }) => `n${id}`),
    );
    expect(text(await world.runUntilSettled(keyValueClient(client).get("k")))).toBe("v");
    await world.runUntilSettled(client.close());
  });

  it.each(["partitioned", "removed"])(
    "fails over well before the deadline if the member was %s",
    async (how) => {
      const { world, nodes, leader } = await startCluster(keyValueStore, { seed: 120 });
      await world.runFor(1_000);
      const lost = nodes.find((node) => node !== leader()) as Node;
      const others = members.filter(({ id }) => id !== lost.id);
      if (how === "removed") await world.runUntilSettled(leader().remove(lost.id));
      else
        world.network.partition(
          [`n${lost.id}`],
          others.map(({ id }) => `n${id}`),
        );
      await world.runFor(5_000);
      for (const call of ["put", "get", "updateAddress"] as const) {
        const { transport, clock, scheduler, random } = world.process(
          `client-${call}`,
          adminIdentity,
        );
        // Make the client try the leaderless member first.
        const addresses = [lost.id, ...others.map(({ id }) => id)].map((id) => `n${id}:7000`);
        const client = createClient(
          { addresses },
          {
            transport,
            clock,
            scheduler,
            random: Object.assign(Object.create(random) as Random, { uint32: () => 0 }),
          },
        );
        const startedAt = world.now();
        if (call === "put")
          await world.runUntilSettled(keyValueClient(client).put("k", bytes("v")));
        else if (call === "get")
          expect(text(await world.runUntilSettled(keyValueClient(client).get("k")))).toBe("v");
        else
          await world.runUntilSettled(
            client.updateAddress(others[0]?.id ?? 0, others[0]?.address ?? ""),
          );
        expect([call, world.now() - startedAt < 3_000]).toEqual([call, true]);
        await world.runUntilSettled(client.close());
      }
    },
  );
});
