import { mkdirSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii, octopiiWithInput } from "./support/in-process.ts";
import { type LossyNode, openLossyNode } from "./support/lossy-node.ts";

const directory = temporaryDirectory();
const tooLarge =
  /^octopii: The value exceeds the limit of 16777216 bytes\. Split it across several keys\.\n$/;
let node: LossyNode;

beforeAll(async () => {
  node = await openLossyNode(directory);
});
afterAll(() => node?.close());

describe("octopii kv put --file", () => {
  const put = (file: string): ReturnType<typeof octopii> =>
    octopii("kv", "put", "key", "--file", file, "--config", node.config);

  it("stores the contents of a file or of stdin", async () => {
    const path = join(directory, "value");
    writeFileSync(path, "from a file");
    expect(await put(path)).toEqual({ code: 0, stdout: "", stderr: "" });
    expect(await octopii("kv", "get", "key", "--config", node.config)).toMatchObject({
      code: 0,
      stdout: "from a file",
    });
    const stdin = new PassThrough();
    stdin.end("from a pipe");
    expect(
      await octopiiWithInput(stdin, "kv", "put", "key", "--file", "-", "--config", node.config),
    ).toMatchObject({
      code: 0,
      stderr: "",
    });
    expect(await octopii("kv", "get", "key", "--config", node.config)).toMatchObject({
      code: 0,
      stdout: "from a pipe",
    });
  });

  it("rejects an unreadable file with a one-line error", async () => {
    const folder = join(directory, "folder");
    mkdirSync(folder);
    const expected = (path: string, reason: string): object => ({
      code: 2,
      stdout: "",
      stderr: `octopii: ${path} ${reason}. Pass a readable file to --file.\n`,
    });
    expect(await put(join(directory, "gone"))).toEqual(
      expected(join(directory, "gone"), "does not exist"),
    );
    expect(await put(folder)).toEqual(expected(folder, "is a directory"));
  });

  it("rejects an oversized file without loading it into memory", async () => {
    const path = join(directory, "huge");
    writeFileSync(path, "");
    truncateSync(path, 3 * 2 ** 30);
    const { code, stderr } = await put(path);
    expect(stderr).toMatch(tooLarge);
    expect(code).toBe(2);
  });

  it("stops reading stdin once it exceeds the limit", async () => {
    const endless = new PassThrough();
    const chunk = Buffer.alloc(1024 * 1024);
    let chunks = 0;
    const feed = (): void => {
      while (!endless.destroyed && chunks < 1_000 && endless.write(chunk)) chunks += 1;
      chunks += 1;
    };
    endless.on("drain", feed);
    feed();
    const { code, stderr } = await octopiiWithInput(
      endless,
      "kv",
      "put",
      "key",
      "--file",
      "-",
      "--config",
      node.config,
    );
    expect(stderr).toMatch(tooLarge);
    expect(code).toBe(2);
    expect(chunks).toBeLessThan(100);
  });
});

describe("octopii kv del", () => {
  it("exits with the same code with and without --json", async () => {
    const del = (...more: string[]): ReturnType<typeof octopii> =>
      octopii("kv", "del", "nothing", "--config", node.config, ...more);
    const stderr = 'octopii: Key "nothing" not found.\n';
    expect(await del()).toEqual({ code: 1, stdout: "", stderr });
    expect(await del("--json")).toEqual({
      code: 1,
      stdout: '{"key":"nothing","existed":false}\n',
      stderr,
    });
  });
});

it("reports a missing key as a null value with --json", async () => {
  const found = await octopii("kv", "get", "nothing", "--config", node.config, "--json");
  expect(found).toEqual({
    code: 1,
    stdout: '{"key":"nothing","value":null,"revision":0}\n',
    stderr: 'octopii: Key "nothing" not found.\n',
  });
});

describe("octopii kv without a cluster", () => {
  it("explains how to start one", async () => {
    const back = process.cwd();
    process.chdir(directory);
    try {
      const { code, stderr } = await octopii("kv", "get", "key");
      expect(stderr).toBe(
        'octopii: Cannot read the configuration: .octopii/dev/client.json does not exist. Run "octopii dev" in this directory, or pass --config. For an application, pass --directory, or --addresses and --certificates.\n',
      );
      expect(code).toBe(2);
    } finally {
      process.chdir(back);
    }
  });
});
