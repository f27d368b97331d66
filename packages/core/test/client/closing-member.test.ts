import type { Transport } from "@octopii/interfaces";
import { createServiceClient, defineService, unary } from "@octopii/rpc";
import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createClient, keyValueStore } from "../../src/index.ts";

const app = defineService("app", { work: unary<void, string>() });

it("finishes a running call on a closing leader that ignores new dials", async () => {
  const { world, leader } = await startCluster(keyValueStore, {
    seed: 1,
    options: { tickMs: 100 },
  });
  const { transport: inner, clock, scheduler, random } = world.process("client");
  const work = () =>
    new Promise<string>((resolve) => scheduler.setTimer(900, () => resolve("done")));
  leader().serve(app, { work }, { callers: "read-write" });
  let silentAddress: string | null = null;
  const transport: Transport = {
    listen: (options) => inner.listen(options),
    // As on QUIC, a dial to a member that has stopped listening gets no response.
    connect: (address, options) =>
      address === silentAddress ? new Promise(() => undefined) : inner.connect(address, options),
    close: () => inner.close(),
  };
  const addresses = members.map(({ address }) => address);
  const client = createClient({ addresses }, { transport, clock, scheduler, random });
  await world.runUntilSettled(client.openSession());
  await world.runFor(200);
  const running = createServiceClient(client, app).work().catch(String);
  await world.runFor(20);
  silentAddress = `n${leader().id}:7000`;
  await world.runUntilSettled(leader().close());
  expect(await world.runUntilSettled(running)).toBe("done");
});
