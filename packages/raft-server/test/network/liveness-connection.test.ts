import type { Connection } from "@octopii/interfaces";
import { createSimulation } from "@octopii/testing";
import { expect, it, vi } from "vitest";
import { LivenessConnection } from "../../src/network/peers/liveness-connection.ts";

it.each([
  [0, 60],
  [500, 90],
])("reports a refusing member that sends for %i ms only %i ms later", async (sendMs, waitMs) => {
  const world = createSimulation({ seed: 1 });
  const address = "b:7000";
  const accepted: Connection[] = [];
  const onConnection = (connection: Connection): void => void accepted.push(connection);
  await world.process("b").transport.listen({ address, onConnection });
  const process = world.process("a");
  const { peer } = await world.runUntilSettled(process.transport.connect(address));
  let bytesReceived = 0;
  const connection = { peer, stats: () => ({ bytesReceived }) } as Connection;
  const onRefused = vi.fn();
  const member = { address, connection, ping: () => undefined, onRefused };
  const liveness = new LivenessConnection(process.transport, process, member);
  await world.runFor(1_000);
  const cause = Object.assign(new Error("refused"), { code: "ECONNREFUSED" });
  vi.spyOn(process.transport, "connect").mockRejectedValue(new Error("failed", { cause }));
  for (const one of accepted) one.close(0, "reset");
  for (const end = world.now() + sendMs; world.now() < end; await world.runFor(10)) bytesReceived++;
  expect(onRefused).not.toHaveBeenCalled();
  await world.runFor(waitMs);
  expect(onRefused).toHaveBeenCalledOnce();
  liveness.close();
});
