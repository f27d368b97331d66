import {
  asClient,
  getSystem,
  members,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it, vi } from "vitest";
import { createClient, keyValueClient, keyValueStore } from "../../src/index.ts";

const large = new Uint8Array(500_000);
const small = Uint8Array.of(1);
const long = { timeoutMs: 60_000 };

/** Starts a cluster, and a client that has not connected and tries a follower first. */
async function start(link: { minDelayMs?: number; bytesPerSecond?: number } = {}, seed = 1) {
  const cluster = await startCluster(keyValueStore, {
    seed,
    options: { tickMs: 100 },
    simulation: { transport: { idleTimeoutMs: 10_000 } },
    dependencies: {
      allowLaneClients: true,
      onOffer: async (offer) => void (await offer.saveTo(`/${offer.name}`)),
    },
  });
  const { world } = cluster;
  const app = world.process("app", { identity: asClient() });
  for (const { id } of members) {
    world.network.configureLink("app", `n${id}`, link);
    world.network.configureLink(`n${id}`, "app", link);
  }
  const follower = `n${cluster.follower().id}`;
  const others = members.map(({ address }) => address).filter((one) => !one.startsWith(follower));
  const rest = app.random.fork("client");
  // The client's first random number selects its first address.
  const draws = [0];
  const random = Object.assign(Object.create(rest), { uint32: () => draws.pop() ?? rest.uint32() });
  const client = createClient(
    { addresses: [`${follower}:7000`, ...others] },
    { ...getSystem(app), random, fileSystem: app.fileSystem },
  );
  const settle = (call: Promise<unknown>) =>
    world.runUntilSettled(
      call.then(
        () => "ok",
        (error: unknown) => error,
      ),
    );
  return {
    world,
    app,
    leader: cluster.leader(),
    follower,
    client,
    store: keyValueClient(client),
    settle,
  };
}

describe("a client behind a slow link", () => {
  it("completes an upload to a follower", async () => {
    const { store, settle } = await start({ bytesPerSecond: 125_000 });
    expect(await settle(store.put("k", large, long))).toBe("ok");
  });

  it("downloads a result from a follower only once", async () => {
    for (let seed = 1; seed <= 12; seed++) {
      const { world, leader, store, settle } = await start({ bytesPerSecond: 125_000 }, seed);
      await settle(keyValueClient(leader).put("k", large));
      const startedAt = world.now();
      expect(await settle(store.get("k", long))).toBe("ok");
      expect(world.now() - startedAt, `seed ${seed}`).toBeLessThan(4_500);
    }
  });

  it("leaves a follower soon after it dies, however large the request", async () => {
    const { world, follower, client, store, settle } = await start();
    await settle(client.status(`${follower}:7000`));
    world.process(follower).pause();
    const pausedAt = world.now();
    // The request is still unsent or has an unknown outcome. Either way, the call ends.
    await settle(store.put("k", new Uint8Array(8_000_000), long));
    expect(world.now() - pausedAt).toBeLessThan(4_000);
  });

  it("starts a transfer although a handshake takes longer than connectTimeoutMs", async () => {
    const { client, settle } = await start({ minDelayMs: 1_050 });
    const options = { name: "a", connectTimeoutMs: 20_000 };
    expect(await settle(client.shippingLane.sendBytes("any", small, options))).toBe("ok");
  });
});

describe("a client whose connections were dropped unnoticed", () => {
  it("completes a plain command after a pause", async () => {
    const { world, app, store, settle } = await start();
    await settle(store.put("k", small));
    app.pause();
    const outage = world.network.isolate("app");
    await world.runFor(20_000);
    outage.heal();
    app.resume();
    expect(await settle(store.put("k", small))).toBe("ok");
  });

  it("dials again for a transfer after a suspension", async () => {
    const { app, client, settle } = await start();
    const send = (name: string) => settle(client.shippingLane.sendBytes(1, small, { name }));
    await send("a");
    const connect = vi.spyOn(app.transport, "connect");
    await send("b");
    connect.mockClear();
    app.stepWallClock(3_600_000);
    expect(await send("c")).toBe("ok");
    expect(connect).toHaveBeenCalledOnce();
  });
});
