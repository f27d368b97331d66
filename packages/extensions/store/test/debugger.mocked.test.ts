import { expect, it, vi } from "vitest";
import { defineStore } from "../src/index.ts";
import { extendJobTimeouts } from "../src/node/io/development.ts";
import { completeOptions } from "../src/node/io/environment.ts";

vi.mock("../../../internal/machine-common/src/io/is-debugging.ts", async (original) => ({
  ...(await original<object>()),
  isDebugging: () => true,
}));

it("gives calls and jobs ten minutes under a debugger", () => {
  const options = completeOptions("app", { directory: "/data" }, undefined);
  expect(options.requestTimeoutMs).toBe(600_000);
  const { jobs } = extendJobTimeouts(defineStore({ name: "app", jobs: { send: () => undefined } }));
  expect(jobs.send).toMatchObject({ leaseMs: 600_000, timeoutMs: 600_000 });
});
