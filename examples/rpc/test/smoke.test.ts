import { prepareExample } from "@octopii/test-helpers/prepare-example";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it } from "vitest";

it("runs as its README describes", { timeout: 90_000 }, async () => {
  const example = prepareExample("rpc", { PORT: String(await reservePort()) });
  const server = example.start("server.ts");
  await server.waitForOutput("listening on");

  const output = await example.run("client.ts", "Grace");
  expect(output).toContain("Hello, Grace! (said to developer)");
  expect(output).toContain("count 3");
  expect(output).toContain("A name is needed. (outcome failed)");
  await server.waitForOutput("the caller left the stream");

  server.child.kill("SIGINT");
  // Windows ends the process without running its signal handler.
  if (process.platform !== "win32") expect(await server.exitCode).toBe(0);
});
