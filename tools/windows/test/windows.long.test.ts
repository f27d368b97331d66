import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { afterAll, beforeAll, beforeEach, expect, it, vi } from "vitest";
import { parseCodeBlocks } from "../../docs/code-blocks.ts";
import { checkWine, Wine } from "../wine.ts";

vi.setConfig({ testTimeout: 1_000_000, hookTimeout: 1_000_000 });

const fileSystemTests = [
  "internal/system/",
  "raft-server/test/storage/snapshot-real-files",
  "shipping-lane/test/replace-tree",
  "walrus/test/cursor-misuse",
  "walrus/test/error-messages",
  "walrus/test/features",
  "walrus/test/real-files",
  "walrus/test/short-io",
  "walrus/test/transferred-payload",
  "walrus/test/wrong-log",
];

const counterSource = `
  import { defineStore, startNode, table } from "@octopii/store";
  const counter = defineStore({
    name: "counter",
    tables: { counts: table() },
    commands: {
      add({ db }) {
        db.counts.set("total", (db.counts.get("total") ?? 0) + 1);
        return db.counts.get("total");
      },
    },
  });`;

const hasWine = checkWine();
const wine = new Wine(createSuiteDirectory());

beforeAll(async () => {
  if (hasWine) await wine.install();
});
beforeEach(({ skip }) => skip(!hasWine, "It needs Wine 10 or newer on x64, as in Debian 13."));
afterAll(async () => {
  if (hasWine) await wine.stop();
});

function runScript(source: string): Promise<string> {
  writeFileSync(join(wine.directory, "main.mts"), source);
  return wine.runNode("main.mts");
}

function readExamples(page: string) {
  const blocks = parseCodeBlocks(page);
  return blocks.filter(({ flags }) => flags.includes("run"));
}

it("runs the README's examples and the store's, and runs them again on their data", async () => {
  const examples = [
    ...readExamples("README.md"),
    ...readExamples("packages/walrus/README.md"),
    ...readExamples("packages/rpc/README.md"),
    ...readExamples("packages/extensions/store/README.md"),
  ];
  const outputs: string[] = [];
  for (const { code } of [...examples, ...examples]) outputs.push(await runScript(code));
  const lines = [
    /^2$/m,
    /^1 tea$/m,
    /Hello, Ada/,
    /^1$/m,
    /^4$/m,
    /^3 tea$/m,
    /Hello, Ada/,
    /^2$/m,
  ];
  expect(outputs).toEqual(lines.map((line) => expect.stringMatching(line)));
});

// A first start replaces node.json while the disk monitor inspects it.
it("starts 20 new nodes", async () => {
  const output = await runScript(`${counterSource}
    for (let run = 0; run < 20; run++) {
      const node = await startNode(counter, { directory: "first-start-" + run });
      console.log("total", await node.commands.add());
      await node.close();
    }`);
  expect(output.match(/^total 1$/gm)).toHaveLength(20);
});

it("fails over when the leader's process is killed, and restarts that node", async () => {
  const cluster = await createRealCluster();
  const options = await Promise.all([1, 2, 3].map(cluster.getOptions));
  const output = await runScript(`${counterSource}
    import { fork } from "node:child_process";
    import { once } from "node:events";
    const id = Number(process.argv[2]);
    if (id > 0) {
      const options = ${JSON.stringify(options)}[id - 1];
      const node = await startNode(counter, { ...options, directory: "nöde " + id });
      process.on("message", async () => {
        const total = await node.commands.add(undefined, { timeoutMs: 120_000 });
        while (node.cluster.status().leaderId === 0)
          await new Promise((done) => setTimeout(done, 50));
        process.send({ total, leader: node.cluster.status().leaderId });
      });
    } else {
      const start = (id) =>
        fork("main.mts", [id]).on("exit", (code, signal) => signal ?? process.exit(1));
      const children = { 1: start(1), 2: start(2), 3: start(3) };
      const add = async (id) => {
        children[id].send("add");
        const [{ total, leader }] = await once(children[id], "message");
        console.log("total", total);
        return leader;
      };
      const kill = async (id) => {
        children[id].kill("SIGKILL");
        await once(children[id], "exit");
      };
      await add(1);
      await add(2);
      const leader = await add(3);
      await kill(leader);
      await add((leader % 3) + 1);
      children[leader] = start(leader);
      await add(leader);
      await Promise.all([1, 2, 3].map(kill));
    }`);
  expect(output.match(/(?<=^total )\d+/gm)).toEqual(["1", "2", "3", "4", "5"]);
});

it("passes the fast and medium tests of the file system code", async () => {
  const projects = ["--project=fast*", "--project=medium"];
  const vitest = ["node_modules/vitest/vitest.mjs", "run", ...projects, "--reporter=verbose"];
  const output = await wine.runNode(...vitest, ...fileSystemTests);
  for (const path of fileSystemTests) expect(output).toMatch(new RegExp(`✓.*${path}`));
});
