import { createHash } from "node:crypto";
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { createNode, keyValueStore } from "@octopii/core";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { readNodeConfig } from "../src/config/node-config.ts";
import { run } from "../src/program.ts";
import { formatSize } from "../src/terminal/text.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { countLeakedTimers } from "./support/timers.ts";

vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 });
const root = temporaryDirectory();
const path = (...names: string[]): string => join(root, ...names);
const sha256 = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");
const small = new TextEncoder().encode("hello");
const large = new Uint8Array(3_000_000).map((_, at) => (at * 7) >> 2);

/** Writes a configuration with the given certificate and returns its path. */
function configure(name: string, certificate: string, changes: object = {}): string {
  const files = {
    certificate: `${certificate}.pem`,
    privateKey: `${certificate}.key`,
    authorities: "authority/authority.pem",
  };
  writeFileSync(
    path(`${name}.json`),
    JSON.stringify({ cluster: "reef", transport: "tcp", ...files, ...changes }),
  );
  return path(`${name}.json`);
}

beforeAll(async () => {
  for (const [cluster, authority] of [
    ["reef", "authority"],
    ["shoal", "other"],
  ] as const) {
    await octopii("certs", "init", "--cluster", cluster, "--authority", path(authority));
  }
  await octopii("certs", "issue", "--node", "9", "--authority", path("authority"), "--out", root);
  await octopii(
    "certs",
    "issue",
    "--client",
    "laptop",
    "--authority",
    path("authority"),
    "--out",
    root,
  );
  await octopii(
    "certs",
    "issue",
    "--client",
    "outsider",
    "--authority",
    path("other"),
    "--out",
    root,
  );
  configure("receiver", "node-9");
  configure("client", "laptop");
  configure("outsider", "outsider", { cluster: "shoal", authorities: "other/authority.pem" });
  writeFileSync(path("small.txt"), small);
  writeFileSync(path("large.bin"), large);
});

/** Runs `octopii receive` in this process and waits until it prints its address. */
async function receive(...args: string[]) {
  const streams = {
    stdout: new PassThrough(),
    stderr: new PassThrough(),
    stdin: new PassThrough(),
  };
  const output = { stdout: "", stderr: "" };
  const config = ["--config", path("receiver.json"), "--listen", "127.0.0.1:0", "--json"];
  const ended = run(["receive", ...config, ...args], {
    ...streams,
    env: {},
  } as unknown as Parameters<typeof run>[1]);
  streams.stderr.on("data", (chunk: Buffer) => {
    output.stderr += chunk.toString();
  });
  const address = await new Promise<string>((resolve, reject) => {
    streams.stdout.on("data", (chunk: Buffer) => {
      output.stdout += chunk.toString();
      const [, found] = /"event":"listening","address":"([^"]+)"/.exec(output.stdout) ?? [];
      if (found !== undefined) resolve(found);
    });
    void ended.then((code) =>
      reject(new Error(`octopii receive exited with ${code}: ${output.stderr}`)),
    );
  });
  const events = (): unknown[] =>
    output.stdout
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as unknown);
  return { address, ended, events, output };
}

const send = (...args: string[]) => octopii("send", "--config", path("client.json"), ...args);

describe("octopii send and octopii receive", () => {
  it("leave no timer that would keep the process alive", async () => {
    const leaked = await countLeakedTimers(async () => {
      const receiver = await receive("--directory", path("timers"), "--count", "2");
      const sent = await send(path("small.txt"), path("large.bin"), "--to", receiver.address);
      expect([sent.code, await receiver.ended]).toEqual([0, 0]);
    });
    expect(leaked).toBe(0);
    expect(await countLeakedTimers(async () => void setTimeout(() => undefined, 1_000))).toBe(1);
  });

  it("reject the file of a read-only client", async () => {
    const where = ["--authority", path("authority"), "--out", root];
    await octopii("certs", "issue", "--client", "reader", "--role", "read-only", ...where);
    const { address, ended } = await receive("--directory", path("guarded"), "--count", "1");
    const args = [path("small.txt"), "--to", address];
    expect(await octopii("send", ...args, "--config", configure("reader", "reader"))).toMatchObject(
      {
        code: 1,
        stderr: expect.stringContaining("a read-only client may not send files"),
      },
    );
    expect(readdirSync(path("guarded"))).toEqual([]);
    expect([(await send(...args)).code, await ended]).toEqual([0, 0]);
  });

  it("transfer files and exit after --count files", async () => {
    const inbox = path("inbox");
    const receiver = await receive("--directory", inbox, "--count", "3");
    const first = await send(path("small.txt"), path("large.bin"), "--to", receiver.address);
    expect(first).toMatchObject({
      code: 0,
      stdout: `${sha256(small)}  small.txt\n${sha256(large)}  large.bin\n`,
    });
    expect(first.stderr).toMatch(
      /^Sent small\.txt to node-9: 5 B in .* s\nSent large\.bin to node-9: 2\.9 MiB in .* s\n$/,
    );
    const second = await send(
      path("small.txt"),
      "--to",
      receiver.address,
      "--name",
      "again.txt",
      "--json",
    );
    expect(second.code).toBe(0);
    const printed = JSON.parse(second.stdout) as object;
    expect(printed).toEqual({
      id: expect.stringMatching(/^[0-9a-f]{32}$/),
      name: "again.txt",
      resumedBytes: 0,
      bytes: 5,
      checksum: sha256(small),
      peer: "node-9",
      nodeId: 9,
      durationMs: expect.any(Number),
    });
    expect(await receiver.ended).toBe(0);
    expect(readdirSync(inbox).sort()).toEqual(["again.txt", "large.bin", "small.txt"]);
    expect(sha256(readFileSync(join(inbox, "large.bin")))).toBe(sha256(large));
    expect(receiver.events()).toEqual([
      { event: "listening", address: receiver.address },
      ...["small.txt", "large.bin", "again.txt"].map((name) =>
        expect.objectContaining({
          event: "received",
          name,
          peer: "laptop",
          nodeId: null,
          path: join(inbox, name),
        }),
      ),
    ]);
    expect(receiver.output.stderr).toContain("Received again.txt from laptop: 5 B");
  });

  it("report a rejected file on both sides, exit with 1 and continue", async () => {
    const inbox = path("strict");
    mkdirSync(inbox);
    writeFileSync(join(inbox, "small.txt"), "mine");
    const receiver = await receive("--directory", inbox, "--max-bytes", "1000", "--count", "1");
    const exists = await send(path("small.txt"), "--to", receiver.address);
    expect(exists).toMatchObject({ code: 1, stdout: "" });
    expect(exists.stderr).toBe(
      `octopii: ${path("small.txt")}: node-9 rejected the transfer: a file with that name already exists.\n`,
    );
    const { stdout } = await send(path("small.txt"), "--to", receiver.address, "--json");
    expect(JSON.parse(stdout)).toEqual({
      event: "failed",
      name: "small.txt",
      code: "OCTOPII_LANE_EXISTS",
    });
    const tooLarge = await send(path("large.bin"), "--to", receiver.address);
    expect(tooLarge.stderr).toContain(path("large.bin"));
    expect(tooLarge).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("its size of 3000000 bytes exceeds the limit of 1000; raise"),
    });
    expect((await send(path("small.txt"), "--to", receiver.address, "--name", "b")).code).toBe(0);
    expect(await receiver.ended).toBe(0);
    expect(receiver.events().slice(2, 4)).toEqual([
      { event: "failed", name: "small.txt", peer: "laptop", code: "OCTOPII_LANE_EXISTS" },
      { event: "failed", name: "large.bin", peer: "laptop", code: "OCTOPII_LANE_TOO_LARGE" },
    ]);
    expect(readFileSync(join(inbox, "small.txt"), "utf8")).toBe("mine");
  });

  it("skip and list the files that cannot be delivered", async () => {
    const inbox = path("again");
    mkdirSync(inbox);
    writeFileSync(join(inbox, "large.bin"), "different");
    const receiver = await receive("--directory", inbox, "--count", "1");
    writeFileSync(path("un\u200bseen"), "");
    const again = await send(
      path("large.bin"),
      path("un\u200bseen"),
      path("small.txt"),
      "--to",
      receiver.address,
    );
    expect(again).toMatchObject({ code: 1, stdout: `${sha256(small)}  small.txt\n` });
    expect(again.stderr).toContain(
      `octopii: ${path("large.bin")}: node-9 rejected the transfer: a file with that name already exists`,
    );
    expect(await receiver.ended).toBe(0);
  });

  it("transfer a directory as one file, which is complete only with its links", async ({
    skip,
  }) => {
    skip(process.platform === "win32", "Windows needs a privilege for symbolic links.");
    const [site, inbox] = [path("links", "site"), path("links", "inbox")];
    mkdirSync(join(site, "pages"), { recursive: true });
    writeFileSync(join(site, "pages/a"), small);
    symlinkSync("pages/a", join(site, "index"));
    const refusing = await receive("--directory", inbox, "--recursive", "--count", "1");
    const refused = await send(site, join(site, "pages/a"), "--to", refusing.address);
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringMatching(/"index".*--links/) });
    expect(await refusing.ended).toBe(0);
    expect(refusing.events().slice(1)).toMatchObject([{ event: "received", name: "a" }]);
    expect(readFileSync(join(inbox, "site/pages/a"), "utf8")).toBe("hello");

    const receiver = await receive("--directory", inbox, "--links", "--count", "1");
    expect(await send(site, "--to", receiver.address)).toMatchObject({
      code: 0,
      stdout: "site/\n",
    });
    expect(await receiver.ended).toBe(0);
    expect(receiver.events().slice(1)).toMatchObject([
      { event: "received", name: "site", files: 1, bytes: 5, skippedEntries: 0 },
    ]);
  });

  it("warn of a directory that keeps a wider mode than its source", async ({ skip }) => {
    skip(process.platform === "win32", "Windows has no POSIX modes");
    const target = path("public/private");
    mkdirSync(path("private"), 0o700);
    mkdirSync(join(target, "old"), { recursive: true });
    chmodSync(target, 0o755);
    const receiver = await receive("--directory", path("public"), "--recursive", "--count", "1");
    await send(path("private"), "--to", receiver.address);
    expect(await receiver.ended).toBe(0);
    expect(receiver.output.stderr).toMatch(/Failed to preserve the attributes .*public\/private/);
  });

  it("overwrite files with --replace", async () => {
    const inbox = path("replacing");
    mkdirSync(inbox);
    writeFileSync(join(inbox, "small.txt"), "old");
    const receiver = await receive("--directory", inbox, "--replace", "--count", "1");
    expect((await send(path("small.txt"), "--to", receiver.address)).code).toBe(0);
    expect(await receiver.ended).toBe(0);
    expect(readFileSync(join(inbox, "small.txt"), "utf8")).toBe("hello");
  });

  it("exit with 2 for invalid input and with 1 for an unreachable receiver", async () => {
    const port = await reservePort();
    const unreachable = await send(path("small.txt"), "--to", `127.0.0.1:${port}`);
    expect(unreachable).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`Cannot connect to 127.0.0.1:${port}. Check that`),
    });
    expect(await send(path("small.txt"), "--to", "nonsense")).toMatchObject({ code: 2 });
    // A missing file is reported before connecting or sending anything.
    const missing = await send(path("small.txt"), path("missing"), "--to", `127.0.0.1:${port}`);
    expect(missing).toMatchObject({
      code: 2,
      stderr: `octopii: ${path("missing")} does not exist. Nothing was sent.\n`,
    });
    const receiver = await receive("--directory", path("unused"), "--count", "1");
    expect(await send(path("authority"), "--to", receiver.address)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('only "octopii receive --recursive" accepts a directory'),
    });
    const outsider = await octopii(
      "send",
      path("small.txt"),
      "--to",
      receiver.address,
      "--config",
      path("outsider.json"),
    );
    expect(outsider.code).toBe(2);
    expect(
      await octopii(
        "send",
        path("small.txt"),
        "--to",
        receiver.address,
        "--config",
        path("nowhere.json"),
      ),
    ).toMatchObject({ code: 2 });
    const second = await octopii(
      "receive",
      "--config",
      path("receiver.json"),
      "--listen",
      receiver.address,
      "--directory",
      path("unused"),
    );
    expect(second).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`${receiver.address} is in use`),
    });
    const asClient = await octopii(
      "receive",
      "--config",
      path("client.json"),
      "--listen",
      "127.0.0.1:0",
      "--directory",
      path("unused"),
    );
    expect(asClient).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("certificate must be a node certificate"),
    });
    const notADirectory = ["--listen", "127.0.0.1:0", "--directory", path("small.txt")];
    expect(
      await octopii("receive", "--config", path("receiver.json"), ...notADirectory),
    ).toMatchObject({ code: 2 });
    expect((await send(path("small.txt"), "--to", receiver.address)).code).toBe(0);
    expect(await receiver.ended).toBe(0);
  });

  it("deliver a file to a running node that has an inbox", async () => {
    const port = await reservePort();
    const config = configure("node", "node-9", {
      id: 9,
      directory: "data",
      members: [{ id: 9, address: `127.0.0.1:${port}` }],
      tickMs: 10,
    });
    mkdirSync(path("node-inbox"));
    const node = createNode(readNodeConfig(config), {
      stateMachine: keyValueStore(),
      onOffer: async (offer) => void (await offer.saveTo(path("node-inbox", offer.name))),
      allowLaneClients: true,
    });
    await node.start();
    try {
      expect(await send(path("large.bin"), "--to", `127.0.0.1:${port}`)).toMatchObject({ code: 0 });
      expect(sha256(readFileSync(path("node-inbox", "large.bin")))).toBe(sha256(large));
    } finally {
      await node.close();
    }
  });
});

describe("formatSize", () => {
  it.each([
    [0, "0 B"],
    [1_023, "1023 B"],
    [1_024, "1.0 KiB"],
    [150_000, "146 KiB"],
    [68_719_476_736, "64.0 GiB"],
  ])("formats %i as %s", (bytes, text) => {
    expect(formatSize(bytes)).toBe(text);
  });
});
