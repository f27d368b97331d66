import type { Stream } from "@octopii/interfaces";
import { asClient } from "@octopii/test-helpers/simulated-cluster";
import { prepareWalrus } from "@octopii/walrus";
import { expect, it, onTestFinished, vi } from "vitest";
import { startCounter } from "./support.ts";

it("sends fewer than 7 messages for each of a client's consecutive commands", async () => {
  await prepareWalrus();
  const { connect, createHost, leader, run, world } = await startCounter({
    options: { tickMs: 100 },
  });
  const { commands } = connect([leader.id]);
  const addInSequence = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) await commands.add({ by: 1 });
  };
  await world.runFor(1_000);
  await run(addInSequence(10));
  // All simulated streams share one prototype.
  const connecting = createHost(asClient()).transport.connect(`n${leader.id}:7000`);
  const stream = (await world.runUntilSettled(connecting)).openStream("unused");
  const write = vi.spyOn(Object.getPrototypeOf(stream) as Stream, "write");
  onTestFinished(() => write.mockRestore());
  await run(addInSequence(200));
  // The length of a Raft frame is a separate write in the same turn.
  const messages = write.mock.calls.filter(([bytes]) => bytes.length > 4).length;
  // The request, two appends, their responses and the result. The rest are heartbeats.
  expect(messages / 200).toBeGreaterThanOrEqual(6);
  expect(messages / 200).toBeLessThan(7);
});
