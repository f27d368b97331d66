import { noopLogger } from "@octopii/common";
import { createSimulation } from "@octopii/testing";
import { expect, it, vi } from "vitest";
import { BulkConnection } from "../../src/network/peers/bulk-connection.ts";
import type { LinkDependencies } from "../../src/network/peers/link-types.ts";
import type { Ping } from "../../src/network/peers/silence-monitor.ts";

/** Starts a member that accepts bulk connections, and acknowledges nothing on them. */
async function start(ping: Ping = (done) => done(true)) {
  const world = createSimulation({ seed: 1 });
  const address = "b:7000";
  await world.process("b").transport.listen({
    address,
    onConnection(connection) {
      connection.onStream = () => undefined;
    },
  });
  const { transport, clock, scheduler, random } = world.process("a");
  const shared = await world.runUntilSettled(transport.connect(address));
  const logger = { ...noopLogger, info: vi.fn(), warn: vi.fn() };
  const dependencies = { clock, scheduler, random, logger } as unknown as LinkDependencies;
  const member = { address, shared, incarnation: 1, ping, admit: () => true };
  const bulk = new BulkConnection(transport, dependencies, member);
  const dialAfter = async (delayMs: number): Promise<void> => {
    await world.runFor(delayMs);
    await world.runUntilSettled(bulk.connect());
  };
  const refuse = () => vi.spyOn(transport, "connect").mockRejectedValue(new Error("refused"));
  return { world, logger, bulk, dialAfter, refuse };
}

it.each([
  [3, 0],
  [4, 1],
])("after %i responses to pings, counts %i failures of a silent path", async (count, failures) => {
  let pings = 0;
  const { world, logger, dialAfter } = await start((done) => done(++pings <= count));
  await dialAfter(0);
  await world.runFor(3_000);
  expect(logger.info).toHaveBeenCalledTimes(failures);
});

it("doubles the delay between dials from 100 ms to five minutes", async () => {
  const { dialAfter, refuse } = await start();
  const connect = refuse();
  await dialAfter(0);
  for (let failures = 1; failures <= 14; failures++) {
    await dialAfter(Math.min(50 * 2 ** failures, 300_000) - 5);
    expect(connect).toHaveBeenCalledTimes(failures);
    await dialAfter(10);
    expect(connect).toHaveBeenCalledTimes(failures + 1);
  }
});

it.each([
  [2_990, 0],
  [3_010, 1],
])("after dials have failed for %i ms, logs %i warnings", async (failingMs, warnings) => {
  const { logger, dialAfter, refuse } = await start();
  refuse();
  await dialAfter(0);
  await dialAfter(failingMs);
  expect(logger.warn).toHaveBeenCalledTimes(warnings);
});

it("starts a dial without a response again every second", async () => {
  const { world, bulk, refuse } = await start();
  const connect = refuse().mockReturnValue(new Promise(() => undefined));
  void bulk.connect();
  await world.runFor(3_500);
  expect(connect).toHaveBeenCalledTimes(4);
});

it("dials twice a second while traffic waits for QUIC, quietly and until it closes", async () => {
  const { world, logger, bulk, dialAfter, refuse } = await start();
  const connect = refuse();
  for (let failures = 0; failures < 10; failures++) await dialAfter(60 * 2 ** failures);
  connect.mockClear();
  logger.info.mockClear();
  const { scheduler } = world.process("a");
  const fill = (): void => window.recordSent(2 ** 30);
  const confirm = () => new Promise<void>((resolve) => scheduler.setTimer(51, resolve));
  const window = bulk.createWindow(fill, confirm);
  fill();
  await world.runFor(5_300);
  bulk.close();
  await world.runFor(2_000);
  expect(connect).toHaveBeenCalledTimes(10);
  expect(logger.info).not.toHaveBeenCalled();
});
