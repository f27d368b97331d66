import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import type { DevCluster } from "../src/dev/cluster.js";
import { Shell } from "../src/dev/shell.js";
import { plain } from "../src/dev/text.js";
import { temporaryDirectory } from "./support/directories.js";
import { octopii } from "./support/in-process.js";
import { type LossyNode, openLossyNode } from "./support/lossy-node.js";

const directory = temporaryDirectory();
let node: LossyNode;

beforeAll(async () => {
  node = await openLossyNode(directory);
});
afterAll(() => node?.close());
beforeEach(() => {
  node.loseAnswers(0);
  node.vanish(false);
});

const kv = (...words: string[]): ReturnType<typeof octopii> =>
  octopii("kv", ...words, "--config", node.config);

describe("octopii kv, when the answer is lost", () => {
  it("puts once, and gets the answer by asking again", async () => {
    const before = node.changes;
    node.loseAnswers(1);
    expect(await kv("put", "colour", "green", "--json")).toEqual({
      code: 0,
      stdout: '{"key":"colour","bytes":5,"existed":false}\n',
      stderr: "",
    });
    expect(node.changes).toBe(before + 1);
    expect(await kv("get", "colour")).toMatchObject({ code: 0, stdout: "green" });
  });

  it("does not call a key missing that it has just removed", async () => {
    await kv("put", "a key", "1");
    const before = node.changes;
    node.loseAnswers(1);
    expect(await kv("del", "a key", "--json")).toEqual({
      code: 0,
      stdout: '{"key":"a key","existed":true}\n',
      stderr: "",
    });
    expect(node.changes).toBe(before + 1);
  });

  it("says that nobody knows if no answer comes in time", async () => {
    node.vanish(true);
    const { code, stdout, stderr } = await kv("put", "a key", "2", "--json", "--timeout", "1");
    expect(stderr).toMatch(
      /^octopii: It is unknown whether "a key" was stored: .*"octopii kv get KEY" shows what is there\.\n$/,
    );
    expect({ code, stdout }).toEqual({ code: 1, stdout: '{"key":"a key","outcome":"unknown"}\n' });
  });
});

describe("the shell, when the answer is lost", () => {
  async function execute(line: string): Promise<string> {
    const printed: string[] = [];
    const output = {
      paint: plain,
      columns: () => 200,
      print: (lines: readonly string[]) => printed.push(...lines),
      status: () => undefined,
    };
    const cluster = {
      client: node.client,
      members: node.members,
      report: () => [],
    } as unknown as DevCluster;
    await new Shell(cluster, output, () => undefined).execute(line);
    return printed.join("\n");
  }

  it("puts once, and knows what it has replaced", async () => {
    await execute("del colour");
    node.loseAnswers(1);
    const before = node.changes;
    expect(await execute("put colour red")).toMatch(
      /^ {2}stored 3 B under "colour" {2}[\d.]+ m?s$/,
    );
    expect(node.changes).toBe(before + 1);
    expect(await execute("put colour red")).toMatch(
      /^ {2}replaced 3 B under "colour" {2}[\d.]+ m?s$/,
    );
  });

  it("removes once, and knows that it was there", async () => {
    await execute("put colour red");
    node.loseAnswers(1);
    expect(await execute("del colour")).toMatch(/^ {2}removed "colour" {2}[\d.]+ m?s$/);
    expect(await execute("del colour")).toMatch(/^ {2}there is no "colour" {2}/);
  });

  it("reads again without a word", async () => {
    await execute("put colour red");
    expect(await execute("get colour")).toMatch(/^ {2}red {2}/);
  });
});
