import { asClient, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { connect, defineStore } from "../../src/index.ts";

const mebibyte = 1024 * 1024;

/** Starts a store that records how many queries its leader runs in each turn. */
async function startRecording() {
  const runsByTurn: number[] = [];
  let lastEvent = 0;
  const definition = defineStore({
    name: "blobs",
    queries: {
      zeros(_context, bytes: number): Uint8Array {
        const { events } = cluster.world;
        runsByTurn.push(events === lastEvent ? (runsByTurn.pop() ?? 0) + 1 : 1);
        lastEvent = events;
        return new Uint8Array(bytes);
      },
    },
  });
  const cluster = await startCluster(definition);
  const { id } = cluster.leader().cluster;
  const connectClient = (name: string) => {
    const host = cluster.world.process(name, { identity: asClient() });
    return connect<typeof definition>({ addresses: [`n${id}:7000`] }, getSystem(host));
  };
  return { ...cluster, runsByTurn, connectClient };
}

describe("large reads", () => {
  it.each([0.6 * 1_000_000, mebibyte])("of %d bytes in one batch run once each", async (bytes) => {
    const { run, runsByTurn, connectClient } = await startRecording();
    const { queries } = connectClient("client");
    await run(Promise.all(Array.from({ length: 4 }, () => queries.zeros(bytes))));
    expect(runsByTurn.reduce((sum, runs) => sum + runs)).toBe(4);
  });

  it("of many clients run in separate turns", async () => {
    const { run, runsByTurn, connectClient } = await startRecording();
    const clients = ["a", "b", "c", "d", "e", "f"].map(connectClient);
    const readAll = (bytes: number) =>
      run(Promise.all(clients.map(({ queries }) => queries.zeros(bytes))));
    await readAll(0);
    runsByTurn.length = 0;
    await readAll(mebibyte);
    expect(runsByTurn).toEqual([1, 1, 1, 1, 1, 1]);
  });

  it("of the node itself run in separate turns, even without a read barrier", async () => {
    const { run, runsByTurn, leader } = await startRecording();
    const read = () => leader().queries.zeros(mebibyte, { consistency: "stale" });
    await run(Promise.all([read(), read(), read()]));
    expect(runsByTurn).toEqual([1, 1, 1]);
  });

  it("in many batches run once each, in separate turns, and beyond the RPC queue", async () => {
    const { run, runsByTurn, connectClient } = await startRecording();
    const { queries } = connectClient("client");
    // Calls with different timeouts are not batched together.
    const read = async (index: number) =>
      (await queries.zeros(2 * mebibyte, { timeoutMs: 60_000 + index })).length;
    const lengths = await run(Promise.all(Array.from({ length: 40 }, (_, index) => read(index))));
    expect(lengths).toEqual(Array(40).fill(2 * mebibyte));
    expect(runsByTurn).toEqual(Array(40).fill(1));
  });
});
