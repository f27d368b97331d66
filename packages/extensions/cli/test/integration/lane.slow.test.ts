import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { issueNodeCertificate } from "@octopii/certificates";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import { checkBuild, eventually, octopii, program, start } from "../support/program.ts";
import { createSingleNode, type SingleNode } from "../support/single-node.ts";

vi.setConfig({ testTimeout: 120_000, hookTimeout: 60_000 });
const root = temporaryDirectory();
let node: SingleNode;
let client: string;
const path = (...names: string[]): string => join(root, ...names);
const digest = (file: string): string =>
  createHash("sha256").update(readFileSync(file)).digest("hex");
/** Whether a file in the directory has received several chunks. */
const hasBegun = (inbox: string): boolean =>
  readdirSync(inbox).some((name) => statSync(join(inbox, name)).size > 2_000_000);
/** Makes a transfer last 5 s, so that it cannot finish while this process is stalled. */
const slowly = "--max-bytes-per-second=4000000";
const partial = expect.stringMatching(/^\.octopii-lane-/);

beforeAll(async () => {
  checkBuild();
  node = await createSingleNode(path("node"));
  writeFileSync(path("node", "client.pem"), node.client.certificate);
  writeFileSync(path("node", "client.key"), node.client.privateKey);
  const other = await issueNodeCertificate(node.authority, {
    cluster: "lone",
    nodeId: 2,
    name: "node-2",
  });
  writeFileSync(path("node", "other.pem"), other.certificate);
  writeFileSync(path("node", "other.key"), other.privateKey);
  client = node.configure("client", { certificate: "client.pem", privateKey: "client.key" });
  writeFileSync(
    path("file.bin"),
    new Uint8Array(20_000_000).map((_, at) => (at * 13) >> 3),
  );
});

describe("octopii send", () => {
  it("delivers over a transport module, and exits although it holds a handle", async () => {
    writeFileSync(
      path("tunnel.mjs"),
      `import { once } from "node:events";
      import { connect, createServer } from "node:net";
      setInterval(() => {}, 1000);
      export default {
        dial: ({ host, port }) => connect(port, host),
        async listen({ host, port, accept }) {
          const server = createServer(accept).listen(port, host);
          await once(server, "listening");
          return { host, port, close: () => new Promise((done) => server.close(done)) };
        },
      };`,
    );
    const flags = ["--transport", path("tunnel.mjs"), "--config"];
    const inbox = ["--listen", `127.0.0.1:${node.port}`, "--directory", path("tunnel")];
    const run = start([
      "receive",
      ...flags,
      node.configure("tunnel", {}),
      ...inbox,
      "--count",
      "1",
    ]);
    await run.seen(/Listening on/);
    const sent = await octopii("send", client, "--to", `127.0.0.1:${node.port}`, ...flags, client);
    expect([sent.code, (await run.ended).code]).toEqual([0, 0]);
    expect(readdirSync(path("tunnel"))).toEqual(["client.json"]);
  });

  it("exits with 1 if the receiver is killed, and resumes from the partial file", async () => {
    const port = await reservePort();
    const inbox = path("killed");
    mkdirSync(inbox);
    // TCP detects the death of a process immediately.
    const config = node.configure("receiver-tcp", {
      certificate: "other.pem",
      privateKey: "other.key",
      transport: "tcp",
    });
    const sender = node.configure("client-tcp", {
      certificate: "client.pem",
      privateKey: "client.key",
      transport: "tcp",
    });
    const receive = (...more: string[]) =>
      start([
        "receive",
        "--config",
        config,
        "--listen",
        `127.0.0.1:${port}`,
        "--directory",
        inbox,
        ...more,
      ]);
    const first = receive();
    await first.seen(/Listening on/);
    const sending = octopii(
      "send",
      slowly,
      path("file.bin"),
      "--to",
      `127.0.0.1:${port}`,
      "--config",
      sender,
    );
    await eventually(() => hasBegun(inbox), "the transfer begins");
    first.child.kill("SIGKILL");
    await first.ended;
    const { code, stdout, stderr } = await sending;
    expect({ code, stdout }).toEqual({ code: 1, stdout: "" });
    expect(stderr).toMatch(/^octopii: /m);
    expect(readdirSync(inbox)).toEqual([partial]);
    const second = receive("--count", "1");
    await second.seen(/Listening on/);
    const resumed = { code: 0, stderr: expect.stringMatching(/resumed with [\d.]+ MiB/) };
    expect(
      await octopii("send", path("file.bin"), "--to", `127.0.0.1:${port}`, "--config", sender),
    ).toMatchObject(resumed);
    expect(await second.ended).toMatchObject(resumed);
    expect(readdirSync(inbox)).toEqual(["file.bin"]);
    expect(digest(join(inbox, "file.bin"))).toBe(digest(path("file.bin")));
  });

  it("keeps the partial file after SIGINT on either side; the receiver exits with 0", async () => {
    const port = await reservePort();
    const inbox = path("cancelled");
    mkdirSync(inbox);
    const config = node.configure("receiver", {
      certificate: "other.pem",
      privateKey: "other.key",
    });
    const receiver = start([
      "receive",
      "--config",
      config,
      "--listen",
      `127.0.0.1:${port}`,
      "--directory",
      inbox,
    ]);
    await receiver.seen(/Listening on/);
    const sender = start([
      "send",
      slowly,
      path("file.bin"),
      "--to",
      `127.0.0.1:${port}`,
      "--config",
      client,
    ]);
    await eventually(() => hasBegun(inbox), "the transfer begins");
    sender.child.kill("SIGINT");
    expect(await sender.ended).toMatchObject({
      code: 1,
      stdout: "",
      stderr: expect.stringContaining("Interrupted"),
    });
    await receiver.seen(/Failed to receive/);
    const kept = readdirSync(inbox);
    expect(kept).toEqual([partial]);
    const interrupted = octopii(
      "send",
      slowly,
      path("file.bin"),
      "--to",
      `127.0.0.1:${port}`,
      "--config",
      client,
    );
    await eventually(
      () => readdirSync(inbox).some((name) => !kept.includes(name)),
      "the next transfer begins",
    );
    receiver.child.kill("SIGINT");
    expect(await receiver.ended).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/Failed to receive file\.bin from \S+: Interrupted\. /),
    });
    expect(await interrupted).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("its shipping lane was closed."),
    });
    expect(readdirSync(inbox)).toEqual([partial]);
  });
});

describe("octopii send - and octopii receive --stdout", () => {
  async function startReceiver() {
    const config = node.configure("piper", { certificate: "other.pem", privateKey: "other.key" });
    const run = start(["receive", "--config", config, "--listen", "127.0.0.1:0", "--stdout"]);
    await run.seen(/Listening on \S+ and/);
    const [, address = ""] = /Listening on (\S+)/.exec(run.output.stderr) ?? [];
    return { run, send: ["send", "-", "--to", address, "--config", client] };
  }
  const input = "0123456789".repeat(30_000);

  it("copy stdin to stdout within the rate limit", async () => {
    const { run, send } = await startReceiver();
    const sent = await start([...send, "--json", "--max-bytes-per-second", "600000"], input).ended;
    const result = JSON.parse(sent.stdout) as { durationMs: number };
    expect([sent.code, result]).toMatchObject([0, { name: "stdin", bytes: input.length }]);
    expect(result.durationMs).toBeGreaterThan(400);
    const { code, stdout } = await run.ended;
    expect([code, stdout === input]).toEqual([0, true]);
  });

  it("both fail if stdin is a directory, which Node.js reads as empty", async () => {
    const { run, send } = await startReceiver();
    const sent = await start(send, null, ["sh", "-c", '"$@" < .', "sh", process.execPath, program])
      .ended;
    expect([sent.code, (await run.ended).code]).toEqual([2, 1]);
    expect(sent.stderr).toContain("EISDIR");
  });

  it("both exit with 1 if the stream is interrupted", async () => {
    const { run, send } = await startReceiver();
    const sender = start([...send, "--max-bytes-per-second", "20000"], input.slice(0, 200_000));
    sender.child.stdin?.on("error", () => undefined);
    await run.seen(/0123456789/);
    sender.child.kill("SIGINT");
    expect([(await sender.ended).code, (await run.ended).code]).toEqual([1, 1]);
  });
});
