import { expect, it, vi } from "vitest";
import { createRuntime, defineWorkerTask } from "../src/index.ts";

const pools = vi.hoisted(() => ({ count: 0 }));

vi.mock("piscina", () => ({
  Piscina: class {
    readonly id = ++pools.count;
    on = () => this;
    run = async ({ input }: { input: unknown }) => ({ value: input });
    destroy = async () => undefined;
  },
}));

it("creates the pool only on the first run()", async () => {
  const runtime = createRuntime({ workers: 1 });
  expect(await runtime.spawn(() => 1).join()).toBe(1);
  expect(pools.count).toBe(0);
  const echo = defineWorkerTask<(n: number) => number>("/srv/echo.js");
  expect(await Promise.all([1, 2].map((n) => runtime.run(echo, n)))).toEqual([1, 2]);
  expect(pools.count).toBe(1);
  await runtime.close();
});
