import { once } from "node:events";
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { readCertificate } from "@octopii/certificates";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createLayout } from "../src/dev/layout.ts";
import { prepareCluster } from "../src/dev/prepare.ts";
import { hashDirectory, temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

type Json = Record<string, unknown>;

const request = { cluster: "dev", nodes: 2 };
const directory = temporaryDirectory();
const layout = createLayout(directory);
const out = temporaryDirectory();

const read = (path: string): Json => JSON.parse(readFileSync(path, "utf8")) as Json;
const edit = (path: string, changes: Json): void =>
  writeFileSync(path, JSON.stringify({ ...read(path), ...changes }, null, 4));

beforeAll(async () => {
  await prepareCluster(layout, request);
});

describe("prepareCluster on an existing directory", () => {
  it("leaves an authority that octopii certs can issue from", async () => {
    const issued = await octopii(
      "certs",
      "issue",
      "--node",
      "7",
      "--authority",
      join(directory, "authority"),
      "--out",
      out,
    );
    const stderr = process.platform === "win32" ? expect.stringContaining("icacls") : "";
    expect(issued).toMatchObject({ code: 0, stderr });
    expect(readCertificate(readFileSync(join(out, "node-7.pem"), "utf8"))).toMatchObject({
      cluster: "dev",
      nodeId: 7,
    });
  });

  it("writes nothing if nothing differs", async () => {
    const before = hashDirectory(directory);
    const written = statSync(layout.node(1).config).mtimeMs;
    await prepareCluster(layout, request);
    expect(hashDirectory(directory)).toBe(before);
    expect(statSync(layout.node(1).config).mtimeMs).toBe(written);
  });

  it("keeps the user's edits", async () => {
    edit(layout.node(1).config, { tuning: { electionTicks: 20 }, tickMs: 50 });
    edit(layout.node(2).config, { maxEntryBytes: 1_048_576 });
    edit(layout.client.config, { connectTimeoutMs: 1_500 });
    const before = hashDirectory(directory);
    await prepareCluster(layout, request);
    expect(hashDirectory(directory)).toBe(before);
  });

  it("updates the managed fields, and keeps the others", async () => {
    edit(layout.node(1).config, { tuning: { electionTicks: 20 }, directory: "elsewhere" });
    const [basePort = 0] = await reservePorts(2);
    const members = await prepareCluster(layout, { ...request, basePort });
    expect(members.map(({ address }) => address)).toEqual([
      `127.0.0.1:${basePort}`,
      `127.0.0.1:${basePort + 1}`,
    ]);
    expect(read(layout.node(1).config)).toMatchObject({
      id: 1,
      tuning: { electionTicks: 20 },
      directory: "data",
      members,
    });
    expect(read(layout.client.config)).toMatchObject({
      addresses: members.map(({ address }) => address),
      connectTimeoutMs: 1_500,
    });
    expect(await prepareCluster(layout, request)).toEqual(members);
  });

  it("rejects a port that is in use only for TCP", async () => {
    const [basePort = 0] = await reservePorts(2);
    const server = createServer().listen(basePort, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    await expect(prepareCluster(layout, { ...request, basePort })).rejects.toMatchObject({
      code: "OCTOPII_CLI_INVALID_INPUT",
    });
  });

  it("regenerates removed files", async () => {
    rmSync(layout.node(2).config);
    rmSync(layout.client.config);
    await prepareCluster(layout, request);
    expect(read(layout.node(2).config)).toMatchObject({ id: 2, cluster: "dev" });
    expect(existsSync(layout.client.config)).toBe(true);
  });

  it.each([
    [
      "node-2/config.json",
      '{ "id": 2,',
      /invalid JSON.*\. Fix the file, or remove it to have it regenerated\.$/,
    ],
    [
      "client.json",
      "[]",
      /must contain a JSON object\. Fix the file, or remove it to have it regenerated\.$/,
    ],
  ])("rejects a malformed %s and changes nothing", async (name, text, expected) => {
    const path = join(directory, name);
    const good = readFileSync(path);
    writeFileSync(path, text);
    const before = hashDirectory(directory);
    const error: unknown = await prepareCluster(layout, { ...request, basePort: "auto" }).catch(
      (reason: unknown) => reason,
    );
    expect(error).toMatchObject({ code: "OCTOPII_CLI_INVALID_INPUT" });
    expect((error as Error).message).toMatch(expected);
    expect((error as Error).message).toContain(path);
    expect(hashDirectory(directory)).toBe(before);
    writeFileSync(path, good);
  });
});
