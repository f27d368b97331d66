import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { findProgram } from "../../shared/find-program.ts";
import { repositoryRoot } from "../../shared/root.ts";

const locate = (name: string) =>
  pathToFileURL(join(repositoryRoot, `packages/${name}/dist/index.js`));
const entry = locate("extensions/store").href;

/** Runs a script that uses the built store, and returns the lines that it prints. */
async function runScript(program: string, args: string[], source: string): Promise<string[]> {
  const cwd = createTestDirectory();
  const imports = `import { connect, defineStore, openStore, startNode, table } from "${entry}";`;
  writeFileSync(join(cwd, "app.mjs"), `${imports}\n${source}`);
  const options = { cwd, timeout: 100_000, killSignal: "SIGKILL" } as const;
  const { stdout } = await promisify(execFile)(program, [...args, "app.mjs"], options);
  return stdout.trim().split("\n");
}

it.each([
  "core",
  "raft",
  "raft-server",
  "rpc",
  "runtime",
  "shipping-lane",
  "transport-quic",
  "transport-tcp",
  "walrus",
  "extensions/store",
])("refuses to load %s on Node.js 25", async (name) => {
  const source = `
    Object.defineProperty(process.versions, "node", { value: "25.9.0" });
    await import("${locate(name)}");`;
  await expect(
    promisify(execFile)(process.execPath, ["--input-type=module", "--eval", source]),
  ).rejects.toThrow("Octopii needs Node.js 26 or newer, but this is Node.js 25.9.0.");
});

it("runs the store on Bun", { timeout: 120_000 }, async ({ skip }) => {
  const bun = findProgram("bun") ?? skip("bun is not installed. Run .ci/install-tools.");
  const source = `
    const definition = defineStore({
      name: "app",
      tables: { words: table() },
      commands: {
        put: ({ db }, word) => void db.words.set("last", word),
        mention: () => "async",
        promise: () => Promise.resolve(),
      },
      queries: { last: ({ db }) => db.words.get("last") ?? "none" },
      jobs: { echo: async (word) => word },
    });
    const node = await startNode(definition, { directory: "data" });
    const live = node.live.last();
    console.log((await live.next()).value.result);
    const client = connect({ directory: "data" });
    await client.commands.put("remote");
    await client.close();
    console.log((await live.next()).value.result);
    console.log(await node.commands.mention());
    console.log(await node.commands.promise().catch((error) => error.code));
    const id = await node.jobs.enqueue("echo", "delayed", { delayMs: 200 });
    await node.close();
    const store = openStore(definition, { directory: "data" });
    console.log(await store.jobs.wait(id));
    console.log(await store.queries.last());
    await store.close();`;
  expect(await runScript(bun, ["run"], source)).toEqual([
    "none",
    "remote",
    "async",
    "OCTOPII_HANDLER_FAILED",
    "delayed",
    "remote",
  ]);
});

it("names the flag of the permission model when a log or a node cannot open", async () => {
  const flag = "--permission";
  const existing = createTestDirectory();
  const { loadDevCertificates } = await import(locate("certificates").href);
  await loadDevCertificates(existing);
  const allowed = ["--allow-net", "--allow-worker"];
  const source = `
    import { createNode, keyValueStore } from "${locate("core")}";
    import { openWalrus } from "${locate("walrus")}";
    const print = (error) => console.log(error.message);
    await openWalrus({ directory: "thread", thread: true }).catch(print);
    await openWalrus({ directory: "blocking", blocking: true }).catch(print);
    const members = [{ id: 1, address: "127.0.0.1:${await reservePort()}" }];
    const options = { id: 1, cluster: "development", directory: "node", members, dev: true };
    // Without certificates, the first fsync is theirs, and otherwise the data directory's.
    for (const certificates of ["absent", ${JSON.stringify(existing)}])
      await createNode({ ...options, certificates }, { stateMachine: keyValueStore() })
        .start()
        .catch(print);
    process.exit();`;
  const args = [flag, "--allow-fs-read=*", "--allow-fs-write=*", ...allowed];
  const messages = await runScript(process.execPath, args, source);
  expect(messages).toEqual(Array(4).fill(expect.stringContaining(flag)));
  expect(messages[3]).toContain("data directory");
  expect(messages.join()).not.toContain("the disk");
});

// Blocking the thread while the inspector is open has the same effect as a breakpoint.
const pausingScript = `
  import { setTimeout as sleep } from "node:timers/promises";
  const pause = (ms) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  let [commandRuns, queryRuns, jobRuns] = [0, 0, 0];
  const definition = defineStore({
    name: "app",
    commands: { slow: () => pause(++commandRuns === 1 ? 10_500 : 0) },
    jobs: { slow: async () => (pause(++jobRuns === 1 ? 5_500 : 0), await sleep(100), jobRuns) },
    queries: { slow: () => pause(++queryRuns === 1 ? 2_500 : 0) },
  });
  const node = await startNode(definition, { directory: "data" });
  const report = (call) => call.then(() => "ok", (error) => error.code).then(console.log);
  await report(node.live.slow().next());
  if (process.env.NODE_ENV !== "production") {
    await report(node.commands.slow());
    console.log(commandRuns, await node.jobs.wait(await node.jobs.enqueue("slow")));
  }
  await node.close();`;

it("fails and repeats nothing after a pause in the debugger", { timeout: 120_000 }, async () => {
  const lines = await runScript(process.execPath, ["--inspect=127.0.0.1:0"], pausingScript);
  expect(lines).toEqual(["ok", "ok", "1 1"]);
});

it("keeps its time limits under a debugger in production", { timeout: 120_000 }, async () => {
  const source = `process.env.NODE_ENV = "production";${pausingScript}`;
  const lines = await runScript(process.execPath, ["--inspect=127.0.0.1:0"], source);
  expect(lines).toEqual(["OCTOPII_HANDLER_FAILED"]);
});

it("removes the data of a test process that exits, or that was killed", async () => {
  const source = `
    import { execFileSync } from "node:child_process";
    import { mkdirSync, readdirSync } from "node:fs";
    if (process.argv[2]) {
      await startNode(defineStore({ name: "app" }));
      process.argv[2] === "kill" ? process.kill(process.pid, "SIGKILL") : process.exit();
    }
    mkdirSync("tmp");
    const env = { ...process.env, NODE_ENV: "test", VITEST: "true", TMPDIR: process.cwd() + "/tmp" };
    for (const end of ["kill", "exit"]) {
      try {
        execFileSync(process.execPath, ["app.mjs", end], { env });
      } catch (error) {
        // Only the run that kills itself may fail.
        if (end !== "kill" || error.signal !== "SIGKILL") throw error;
      }
      console.log(readdirSync("tmp").length);
    }`;
  expect(await runScript(process.execPath, [], source)).toEqual(["1", "0"]);
});

it("runs an edit and its undo under Vite's SSR", { timeout: 120_000 }, async () => {
  const source = `
    import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
    import { createViteServer } from "${import.meta.resolve("vitest/node")}";
    mkdirSync("node_modules/@octopii", { recursive: true });
    symlinkSync(${JSON.stringify(join(repositoryRoot, "packages/extensions/store"))}, "node_modules/@octopii/store");
    const server = { middlewareMode: true, ws: false, watch: null };
    // Vite treats an installed package like this by default, but not a linked one.
    const ssr = { external: ["@octopii/store"] };
    const vite = await createViteServer({ logLevel: "silent", server, ssr });
    let store;
    for (const word of ["old", "new", "old"]) {
      writeFileSync("store.js", \`
        import { defineStore, openStore, table } from "@octopii/store";
        export const store = openStore(defineStore({
          name: "app",
          tables: { words: table() },
          commands: { add: ({ db }, key) => void db.words.set(key, "\${word}") },
          queries: { list: ({ db }) => [...db.words.range()].map(({ value }) => value).join() },
        }));\`);
      vite.moduleGraph.invalidateAll();
      ({ store } = await vite.ssrLoadModule("/store.js"));
      await store.commands.add((await store.queries.list()).length);
    }
    console.log(await store.queries.list());
    await Promise.all([store.close(), vite.close()]);`;
  expect(await runScript(process.execPath, [], source)).toEqual(["old,new,old"]);
});
