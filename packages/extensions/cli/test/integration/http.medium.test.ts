import { get } from "node:http";
import { join } from "node:path";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import { checkBuild, eventually, octopii, start } from "../support/program.ts";
import { createSingleNode } from "../support/single-node.ts";

vi.setConfig({ testTimeout: 120_000 });
const root = temporaryDirectory();
beforeAll(checkBuild);

describe("octopii node --http", () => {
  it("serves on loopback, rejects a port in use, and stops with the node", async () => {
    const config = (await createSingleNode(join(root, "node"))).configure("good", {});
    const run = start(["node", "--config", config, "--http", "0", "--http-hosts", "a.test,b.test"]);
    await run.seen(/Node started/);
    const [url = "", port = ""] = /http:\/\/127\.0\.0\.1:(\d+)/.exec(run.output.stderr) ?? [];
    await eventually(async () => (await fetch(`${url}/readyz`)).ok, "the node is ready");
    expect(await (await fetch(`${url}/metrics`)).text()).toContain("octopii_store_");
    for (const path of ["/", "/livez"]) expect((await fetch(url + path)).ok).toBe(true);
    const getStatus = (host: string) =>
      new Promise((resolve) =>
        get(url, { headers: { host } }, (reply) => resolve(reply.resume().statusCode)),
      );
    expect([await getStatus("b.test"), await getStatus("c.test")]).toEqual([200, 403]);
    expect(await octopii("node", "--config", config, "--http", port)).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/^octopii: Cannot serve HTTP on .*EADDRINUSE/),
    });
    run.child.kill("SIGTERM");
    // Windows ends the process without running its signal handler.
    expect(await run.ended).toMatchObject({ code: process.platform === "win32" ? null : 0 });
  });
});
