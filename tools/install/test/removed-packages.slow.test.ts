import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { bundleProgram } from "../../build/test/bundle-program.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { listPublicPackages } from "../../shared/workspace.ts";

/** Creates a project with the wanted packages and their dependencies, except the removed ones. */
function createProject(wanted: string[], removed: string[] = []): string {
  const project = createTestDirectory();
  const packages = listPublicPackages(repositoryRoot);
  const install = (name: string, dependent: string): void => {
    const target = join(project, "node_modules", name);
    if (removed.includes(name) || existsSync(target)) return;
    mkdirSync(dirname(target), { recursive: true });
    const own = packages.find(({ manifest }) => manifest.name === name);
    if (own === undefined) {
      symlinkSync(join(dependent, "node_modules", name), target, "junction");
      return;
    }
    // Copies, because a linked package would find the removed ones in the workspace.
    for (const file of ["package.json", "dist"])
      cpSync(join(own.directory, file), join(target, file), { recursive: true });
    for (const next of Object.keys(own.manifest.dependencies ?? {})) install(next, own.directory);
  };
  for (const name of wanted) install(name, repositoryRoot);
  return project;
}

/** Runs Node.js in the project, and returns the lines that it prints. */
function runNode(cwd: string, ...args: string[]): string[] {
  // pnpm sets NODE_PATH, through which a program could find the removed packages.
  const options = { cwd, env: {}, encoding: "utf8", timeout: 100_000 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, args, options);
  expect(status, stdout + stderr).toBe(0);
  return stdout.trim().split("\n");
}

const quic = "@octopii/transport-quic";
const tcp = "@octopii/transport-tcp";
const limits = { timeout: 120_000 };
const prelude = `
  import { createNode, keyValueClient, keyValueStore } from "@octopii/core";
  import { createClient, createTransport } from "@octopii/core/client";
  const address = process.argv[2];
  const options = { cluster: "development", id: 1, members: [{ id: 1, address }], directory: "data" };
  const createDevNode = (transport) =>
    createNode({ ...options, dev: true, certificates: "tls", transport }, { stateMachine: keyValueStore() });
  const report = (error) => console.log(error.code, error.message);
  async function writeAndRead(node, client) {
    await node.start();
    await keyValueClient(client).put("color", Buffer.from("green"));
    console.log(Buffer.from(await keyValueClient(node).get("color")).toString());
    await client.close();
    await node.close();
  }`;
const matchMissing = (name: string, remedy: string): unknown =>
  expect.stringMatching(
    `^OCTOPII_CORE_CONFIGURATION_INVALID Invalid configuration: ${name} .* Install it, or ${remedy}`,
  );

it("runs a node and a client on a custom transport, without ours", limits, () => {
  const project = createProject(["@octopii/core", "@octopii/testing"], [quic, tcp]);
  const source = `${prelude}
    import { createSimulation } from "@octopii/testing";
    import { prepareWalrus } from "@octopii/walrus";
    await prepareWalrus();
    const world = createSimulation({ seed: 1 });
    const identity = { name: "n1", cluster: "development", nodeId: 1 };
    const host = world.process("n1", { identity });
    const app = world.process("app", { identity: { ...identity, nodeId: null, role: "admin" } });
    const pick = ({ clock, scheduler, random, transport }) => ({ clock, scheduler, random, transport });
    const dependencies = { ...pick(host), fileSystem: host.fileSystem, stateMachine: keyValueStore() };
    const node = createNode({ ...options, directory: "/data" }, dependencies);
    await world.runUntilSettled(writeAndRead(node, createClient({ addresses: [address] }, pick(app))));
    await createDevNode("tcp").start().catch(report);`;
  writeFileSync(join(project, "main.mjs"), source);
  expect(runNode(project, "main.mjs", "n1:7000")).toEqual([
    "green",
    matchMissing(tcp, "pass a full Transport"),
  ]);
});

it("runs on TCP without the other transport, also in a bundle", limits, async () => {
  const project = createProject(["@octopii/core"], [quic]);
  const source = `${prelude}
    import { loadDevCertificates } from "@octopii/certificates";
    await createDevNode("auto").start().catch(report);
    const transport = await createTransport({ credentials: await loadDevCertificates("tls") });
    await writeAndRead(createDevNode("tcp"), createClient({ addresses: [address] }, { transport }));`;
  writeFileSync(join(project, "main.mjs"), source);
  const [port] = await reservePorts(1);
  const expected = [matchMissing(quic, 'set transport to "tcp"'), "green"];
  expect(runNode(project, "main.mjs", `127.0.0.1:${port}`)).toEqual(expected);

  const outDir = createProject([]);
  await bundleProgram(join(project, "main.mjs"), outDir, { noExternal: [/./] });
  expect(runNode(outDir, "bundle.mjs", `127.0.0.1:${port}`)).toEqual(expected);
});

it("loads the shipping lane only when a client uses it", limits, () => {
  const source = `
    import { connect } from "@octopii/core/client";
    const client = await connect({ addresses: ["127.0.0.1:1"], dev: true, certificates: "tls" });
    console.log(client.shippingLane.stats().sent);
    console.log(await client.shippingLane.cleanUp("tls").then(() => "loaded", ({ code }) => code));
    await client.close();`;
  const runWithout = (...removed: string[]): string[] => {
    const project = createProject(["@octopii/core"], removed);
    writeFileSync(join(project, "main.mjs"), source);
    return runNode(project, "main.mjs");
  };
  expect(runWithout("@octopii/shipping-lane")).toEqual(["0", "ERR_MODULE_NOT_FOUND"]);
  expect(runWithout()).toEqual(["0", "loaded"]);
});

it("type-checks every entry point of core without the transports", limits, () => {
  const project = createProject(["@octopii/core", "@types/node"], [quic, tcp]);
  const source = `
    export * as core from "@octopii/core";
    export * as client from "@octopii/core/client";
    export * as internal from "@octopii/core/internal";`;
  writeFileSync(join(project, "main.mts"), source);
  const compiler = join(repositoryRoot, "node_modules/typescript-native/bin/tsc");
  const options = ["--noEmit", "--strict", "--module", "nodenext", "--types", "node"];
  expect(runNode(project, compiler, ...options, "main.mts")).toEqual([""]);
});
