import { fork } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { createAuthority, identifyForCluster, issueNodeCertificate } from "@octopii/certificates";
import { createTcpTransport } from "@octopii/transport-tcp";
import { expect, it, onTestFinished } from "vitest";
import { createShippingLane } from "../src/index.ts";

const resolve = (path: string): URL => new URL(path, import.meta.url);

async function setUp() {
  const directory = fs.mkdtempSync(`${tmpdir()}/octopii-publish-`);
  onTestFinished(() => fs.rmSync(directory, { recursive: true, maxRetries: 5 }));
  const at = (path: string): string => `${directory}/${path}`;
  const code = fs.readFileSync(resolve("../../../examples/shipping-lane/src/publish.ts"), "utf8");
  fs.writeFileSync(
    at("publish.mts"),
    code.replace("@octopii/shipping-lane", resolve("../src/index.ts").href),
  );
  const cluster = "test";
  const authority = await createAuthority({ cluster });
  const issued = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "node" });
  const credentials = { ...issued, authorities: authority.certificate };
  fs.writeFileSync(at("credentials.json"), JSON.stringify(credentials));
  const transport = createTcpTransport({ credentials, identify: identifyForCluster({ cluster }) });
  onTestFinished(() => transport.close());
  const start = (...args: string[]) => {
    const script = new URL("./support/publish-process.ts", import.meta.url);
    const child = fork(script, [directory, ...args], { execArgv: ["--conditions=octopii-source"] });
    onTestFinished(() => void child.kill("SIGKILL"));
    return child;
  };
  const listen = async (killAt: string) => {
    const child = start(killAt);
    const [address] = await once(child, "message");
    const connection = await transport.connect(address);
    return {
      child,
      address,
      send: (options = {}) => createShippingLane().sendDirectory(connection, at("site"), options),
    };
  };
  return { at, start, listen };
}

it("the guide's handler keeps a whole tree live when either side is killed", async ({ skip }) => {
  skip(process.platform === "win32", "The handler is for Linux and macOS.");
  const { at, start, listen } = await setUp();
  const write = (version: string): void => {
    fs.mkdirSync(at("site"), { recursive: true });
    fs.writeFileSync(at("site/large"), version.repeat(8_000_000));
    fs.writeFileSync(at("site/small"), version);
  };
  const readLive = () =>
    fs.readdirSync(at("live")).map((name) => fs.readFileSync(at(`live/${name}`), "utf8").at(-1));
  for (const [version, killAt] of ["swapped", "moved"].entries()) {
    write(`${version}`);
    await expect((await listen(killAt)).send()).rejects.toMatchObject({ outcome: "unknown" });
    expect(readLive()).toEqual(["0", "0"]);
  }
  const { child, address, send } = await listen("never");
  expect(await once(start("sending", address), "exit")).toEqual([null, "SIGKILL"]);
  expect(readLive()).toEqual(["0", "0"]);
  expect((await send()).resumedBytes).toBeGreaterThan(0);
  expect(readLive()).toEqual(["1", "1"]);
  const published = fs.realpathSync(at("live/small"));
  const { ctimeMs } = fs.statSync(published);
  await send();
  expect(fs.statSync(published).ctimeMs).toBe(ctimeMs);
  fs.mkdirSync(at("trees/staging-abandoned"));
  child.send("sweep");
  await once(child, "message");
  expect(fs.readdirSync(at("trees"))).toHaveLength(1);
  expect(readLive()).toEqual(["1", "1"]);
});

it("the guide's handler bounds the copies of a tree that keeps changing", async ({ skip }) => {
  skip(process.platform === "win32", "The handler is for Linux and macOS.");
  const { at, listen } = await setUp();
  const { send } = await listen("never");
  fs.mkdirSync(at("site"));
  fs.mkdirSync(at("trees/staging-other@1"));
  const filter = (path: string): boolean => {
    if (path === "temporary") fs.rmSync(at("site/temporary"));
    return true;
  };
  for (let attempt = 0; attempt < 7; attempt++) {
    for (const name of ["log", "temporary"]) fs.appendFileSync(at(`site/${name}`), "x");
    await expect(send({ filter })).rejects.toMatchObject({ code: "OCTOPII_LANE_SOURCE_FAILED" });
  }
  expect(fs.readdirSync(at("trees"))).toHaveLength(5);
  expect(fs.existsSync(at("trees/staging-other@1"))).toBe(true);
  await send();
  expect(fs.readFileSync(at("live/log"), "utf8")).toBe("xxxxxxx");
});
