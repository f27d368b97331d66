import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { memoryEngine } from "../../src/index.ts";
import { startCounter } from "./support.ts";

beforeAll(() => prepareWalrus());

/** A tenth of the default election timeout. */
const goalMs = 100;

const start = (seed: number) => startCounter({ seed, options: { tickMs: 100 } });

describe("close()", () => {
  const cases = [1, 2, 3].flatMap((seed) => [
    ["leader", seed] as const,
    ["follower", seed] as const,
  ]);
  it.each(cases)(
    "on the %s fails no call and pauses none for long (seed %i)",
    async (role, seed) => {
      const cluster = await start(seed);
      const { world, nodes, run, connect } = cluster;
      const { node: closing, id } = cluster[role];
      // A client starts at a random address, so several are needed to cover every member.
      const clients = [connect(), connect(), connect(), connect([id, (id % 3) + 1])];
      const { clock } = clients[0]?.process ?? expect.unreachable();
      let isClosing = false;
      let isFinished = false;
      let added = 0;
      let longestGapMs = 0;
      const loops = [...clients, ...nodes].flatMap((store) =>
        [() => store.commands.add({ by: 1 }).then(() => added++), () => store.queries.count()].map(
          async (call) => {
            while (!(store === closing ? isClosing : isFinished)) {
              const startedAt = clock.now();
              await call();
              longestGapMs = Math.max(longestGapMs, clock.now() - startedAt);
            }
          },
        ),
      );
      const finished = Promise.all(loops).then(() => "finished");
      await world.runFor(15);
      isClosing = true;
      expect(await run(closing.close())).toBeUndefined();
      await world.runFor(15);
      isFinished = true;
      expect(await run(finished)).toBe("finished");
      expect(longestGapMs).toBeLessThan(goalMs / 2);
      expect(await run(connect().queries.count())).toBe(added);
    },
  );

  it.each([1, 2, 3])(
    "loses and repeats no command in a rolling restart (seed %i)",
    async (seed) => {
      const { world, nodes, run, connect, restart } = await start(seed);
      const clients = [connect(), connect(), connect()];
      const counts: number[] = [];
      let isFinished = false;
      let longestGapMs = 0;
      const loops = clients.map(async ({ commands, queries, process: { scheduler } }) => {
        while (!isFinished) {
          const startedAt = world.now();
          const count = await commands.add({ by: 1 });
          counts.push(count);
          longestGapMs = Math.max(longestGapMs, world.now() - startedAt);
          expect(await queries.count()).toBeGreaterThanOrEqual(count);
          await new Promise<void>((resolve) => scheduler.setTimer(5, resolve));
        }
      });
      const finished = Promise.all(loops).then(() => "finished");
      for (const id of [1, 2, 3, 1]) {
        await world.runFor(15);
        expect(await run(Promise.resolve(nodes[id - 1]?.close()))).toBeUndefined();
        await restart(id);
      }
      isFinished = true;
      expect(await run(finished)).toBe("finished");
      expect(counts.sort((a, b) => a - b)).toEqual(counts.map((_, index) => index + 1));
      expect(await run(connect().queries.count())).toBe(counts.length);
      expect(longestGapMs).toBeLessThan(goalMs);
    },
  );

  it("transfers leadership and rejects with TIMEOUT if the disk hangs", async () => {
    const { world, leader, nodes, run } = await start(1);
    leader.process.disk.stall(600_000);
    leader.node.commands.add({ by: 1 }).catch(() => undefined);
    const closed = leader.node.close().catch((error: unknown) => error);
    await world.runFor(1_000 + goalMs);
    expect(nodes.some((node) => node !== leader.node && node.isExecuting)).toBe(true);
    expect(await run(closed)).toMatchObject({ code: "OCTOPII_TIMEOUT" });
  });

  it("rejects with TIMEOUT if the engine does not close", async () => {
    const { leader, run } = await startCounter({
      options: () => ({
        engine: Object.assign(memoryEngine(), { close: () => new Promise<void>(() => undefined) }),
      }),
    });
    expect(await run(leader.node.close())).toMatchObject({
      code: "OCTOPII_TIMEOUT",
      message: expect.stringContaining("engine"),
    });
  });
});
