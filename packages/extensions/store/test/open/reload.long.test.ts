import cluster from "node:cluster";
import { on, once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { describe, expect, it, onTestFinished } from "vitest";

/** Makes a worker's clock run so fast that its wait ends after a second. */
const hurried = { SPEED: "30" };

async function prepare() {
  const directory = mkdtempSync(join(tmpdir(), "octopii-reload-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
  const port = await reservePort();
  const exec = fileURLToPath(new URL("./reload-worker.ts", import.meta.url));
  cluster.setupPrimary({ exec, execArgv: ["--conditions=octopii-source"], args: [] });
  const fork = (KIND: string, added = {}) => {
    const worker = cluster.fork({
      KIND,
      DIRECTORY: directory,
      ADDRESS: `127.0.0.1:${port}`,
      ...added,
    });
    const exited = once(worker, "exit");
    onTestFinished(async () => {
      worker.process.kill("SIGKILL");
      await exited;
    });
    const messages = on(worker, "message");
    return {
      next: async () => (await messages.next()).value?.[0],
      close: () => worker.send("close"),
    };
  };
  return { fork, port };
}

describe("a worker of node:cluster", { timeout: 120_000 }, () => {
  it.each([
    ["createNode", /^OCTOPII_(CORE_ADDRESS_IN_USE|WALRUS_LOCKED)/],
    ["startNode", /^OCTOPII_WALRUS_LOCKED.*call openStore/],
    ["startRaftServer", /^OCTOPII_WALRUS_LOCKED/],
  ])("with %s waits for its predecessor, and fails if that stays", async (kind, error) => {
    const { fork } = await prepare();
    const old = fork(kind);
    expect(await old.next()).toBe("started");
    const mistake = fork(kind, hurried);
    expect(await mistake.next()).toBe("waiting");
    expect(await mistake.next()).toMatch(error);
    const successor = fork(kind);
    expect(await successor.next()).toBe("waiting");
    old.close();
    expect(await successor.next()).toBe("started");
  });

  it("waits for its address only after a predecessor, until that is free or the node closes", async () => {
    const { fork, port } = await prepare();
    const server = createServer();
    onTestFinished(() => void server.close());
    await once(server.listen(port, "127.0.0.1"), "listening");
    expect(await fork("createNode").next()).toMatch(/^OCTOPII_CORE_ADDRESS_IN_USE/);
    const old = fork("createNode", { LISTEN: "127.0.0.1:0" });
    expect(await old.next()).toBe("started");
    const closed = fork("createNode");
    expect(await closed.next()).toBe("waiting");
    closed.close();
    expect(await closed.next()).toMatch(/^OCTOPII_CLOSED/);
    const successor = fork("createNode");
    expect(await successor.next()).toBe("waiting");
    old.close();
    // Lets the successor find the directory free and the address still taken.
    await sleep(1_000);
    server.close();
    expect(await successor.next()).toBe("started");
  });

  it("with openStore uses the running node instead of waiting", async () => {
    const { fork } = await prepare();
    expect(await fork("startNode").next()).toBe("started");
    expect(await fork("openStore").next()).toBe("started");
  });
});
