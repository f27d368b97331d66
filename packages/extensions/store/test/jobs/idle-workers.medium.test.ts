import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it, vi } from "vitest";
import { LongPolls } from "../../src/features/jobs/long-polls.ts";
import { connect, defineStore } from "../../src/index.ts";
import { ReleaseGate } from "../../src/schema/release-gate.ts";
import { hang, startShop } from "./shop.ts";

async function startIdle(count: number) {
  const shop = await startShop({}, { worker: false });
  shop.handler.run = hang;
  const workers = Array.from({ length: count }, (_, index) => shop.startWorker(`w${index}`));
  await shop.world.runFor(500);
  return { ...shop, workers };
}

describe("idle workers", { timeout: 60_000 }, () => {
  it("share a burst", async () => {
    const { world, run, jobs } = await startIdle(0);
    const counts = [0, 0, 0];
    for (const index of counts.keys()) {
      const work = () => {
        counts[index] = (counts[index] as number) + 1;
        return hang();
      };
      const process = world.process(`w${index}`, { identity: asClient() });
      const client = connect({ addresses: members.map((one) => one.address) }, getSystem(process));
      client.jobs.startWorker(defineStore({ name: "shop", jobs: { work } }));
    }
    await world.runFor(500);
    await run(Promise.all(Array.from({ length: 15 }, () => jobs.enqueue("work", "a"))));
    await world.runFor(100);
    expect(counts).toEqual([5, 5, 5]);
  });

  it("cost the leader the same for a job, whether there is 1 or 100", async () => {
    const countClaims = async (workers: number): Promise<number> => {
      const { world, add, inputs } = await startIdle(workers);
      const hold = vi.spyOn(LongPolls.prototype, "hold");
      await add("a");
      await world.runFor(100);
      expect(inputs()).toEqual(["a"]);
      // Each worker that was woken polls again.
      const { length } = hold.mock.calls;
      hold.mockRestore();
      return length;
    };
    expect([await countClaims(1), await countClaims(100)]).toEqual([1, 1]);
  });

  it("get a job at once that the woken worker cannot claim", async () => {
    const { world, add, inputs, startWorker } = await startIdle(1);
    startWorker("second");
    await world.runFor(100);
    const mayClaim = vi.spyOn(ReleaseGate.prototype, "mayClaim").mockReturnValueOnce(false);
    await add("a");
    await world.runFor(50);
    expect([inputs(), mayClaim.mock.results[0]?.value]).toEqual([["a"], false]);
    mayClaim.mockRestore();
  });

  it("get a job whose woken worker has silently died, after its lease", async () => {
    const { run, jobs, add, handler, workers, world, startWorker } = await startIdle(1);
    handler.run = () => "done";
    startWorker("second");
    await world.runFor(100);
    workers[0]?.process.crash();
    expect(await run(jobs.wait(await add("a")))).toBe("done");
  });
});
