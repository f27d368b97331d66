import { expect, it, vi } from "vitest";
import { createRuntime, defineWorkerTask } from "../src/index.ts";

vi.mock("piscina", () => Promise.reject(new Error("Cannot find package")));

it("names the missing package, and assumes no package manager", async () => {
  const runtime = createRuntime({ workers: 1 });
  const echo = defineWorkerTask<(n: number) => number>("/srv/echo.js");
  await expect(runtime.run(echo, 1)).rejects.toThrow("Add piscina to the dependencies");
  await runtime.close();
});
