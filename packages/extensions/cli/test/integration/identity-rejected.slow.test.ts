import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  createAuthority,
  type IssuedCertificate,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { reservePort, reservePorts } from "@octopii/test-helpers/reserve-ports";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { hashDirectory, temporaryDirectory } from "../support/directories.ts";
import { octopii, statusOfRunningNodes } from "../support/in-process.ts";
import { checkBuild, type Run, octopii as spawnOctopii, start } from "../support/program.ts";
import { createSingleNode, fill, type SingleNode } from "../support/single-node.ts";

vi.setConfig({ testTimeout: 120_000, hookTimeout: 60_000 });
const root = temporaryDirectory();
let node: SingleNode;
/** The authority of another cluster with the same name, and one of its clients. */
let otherAuthority: IssuedCertificate;
let otherClient: IssuedCertificate;

beforeAll(async () => {
  checkBuild();
  node = await createSingleNode(join(root, "node"));
  await fill(node, 2);
  otherAuthority = await createAuthority({ cluster: "lone" });
  otherClient = await issueClientCertificate(otherAuthority, { cluster: "lone", name: "guest" });
});

/** Writes a client configuration and returns its path. */
function writeClientConfig(
  name: string,
  own: IssuedCertificate,
  authority: IssuedCertificate,
  changes: object = {},
): string {
  const files = {
    certificate: `${name}.pem`,
    privateKey: `${name}.key`,
    authorities: `${name}-authority.pem`,
  };
  writeFileSync(join(root, files.certificate), own.certificate);
  writeFileSync(join(root, files.privateKey), own.privateKey);
  writeFileSync(join(root, files.authorities), authority.certificate);
  const path = join(root, `${name}.json`);
  writeFileSync(
    path,
    JSON.stringify({
      cluster: "lone",
      addresses: [`127.0.0.1:${node.port}`],
      connectTimeoutMs: 20_000,
      ...files,
      ...changes,
    }),
  );
  return path;
}

describe("a client of another cluster", () => {
  let run: Run;

  beforeAll(async () => {
    run = start(["node", "--config", node.configure("good", {})]);
    await run.seen(/Node started/);
  });
  afterAll(async () => {
    run.child.kill("SIGTERM");
    await run.ended;
  });

  // Each transport has its own wording, and with `auto` the timing decides which is reported.
  const wordings = [
    ["quic", "TLS alert"],
    ["tcp", "unknown authority"],
  ] as const;
  const cases = wordings.flatMap(([transport, cause]): [string, () => string, RegExp][] => [
    [
      `rejects the cluster over ${transport}`,
      () => writeClientConfig("both", otherClient, otherAuthority, { transport }),
      new RegExp(`This client rejected the identity of 127\\.0\\.0\\.1:\\d+: ${cause}`),
    ],
    [
      `is rejected by the cluster over ${transport}`,
      () => writeClientConfig("own", otherClient, node.authority, { transport }),
      new RegExp(`The identity of this client was rejected by 127\\.0\\.0\\.1:\\d+: ${cause}`),
    ],
  ]);
  cases.push([
    "expects another cluster name",
    () => writeClientConfig("name", node.client, node.authority, { cluster: "shop" }),
    /This client rejected the identity of 127\.0\.0\.1:\d+: 'node-1' belongs to cluster 'lone'/,
  ]);

  it.each(cases)("that %s gets the cause from status", async (_what, configure, expected) => {
    const config = configure();
    const { code, stdout, stderr } = await statusOfRunningNodes("--config", config);
    expect(stdout).toMatch(/state\n .*127\.0\.0\.1:\d+ .* rejected\n\nNo status from .*\n$/);
    expect(stderr).toMatch(new RegExp(`^octopii: ${expected.source}.*certificate.*\\.\\n$`));
    expect(code).toBe(2);
    const json = await statusOfRunningNodes("--json", "--config", config);
    expect(JSON.parse(json.stdout)).toMatchObject({
      leader: null,
      nodes: [{ state: "rejected", role: null }],
    });
    expect(json).toMatchObject({ code: 2, stderr });
  });

  it.each(cases)(
    "that %s gets the cause from kv without retries",
    async (_what, configure, expected) => {
      const config = configure();
      for (const words of [
        ["put", "a", "b"],
        ["get", "a"],
      ]) {
        const began = performance.now();
        const { code, stdout, stderr } = await octopii(
          "kv",
          ...words,
          "--config",
          config,
          "--timeout",
          "50",
        );
        expect(stderr).toMatch(new RegExp(`^octopii: ${expected.source}.*\\.\\n$`));
        expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
        // The command would take its whole timeout if it retried.
        expect(performance.now() - began).toBeLessThan(30_000);
      }
    },
  );

  it("gets the cause even if another member is down", async () => {
    const free = await reservePort();
    const addresses = [`127.0.0.1:${node.port}`, `127.0.0.1:${free}`];
    const config = writeClientConfig("down", otherClient, otherAuthority, {
      addresses,
      connectTimeoutMs: 5_000,
    });
    // New processes also check that the commands exit. `status` waits only two seconds for each
    // node, so a busy machine may need several runs.
    await vi.waitFor(async () => {
      expect(await spawnOctopii("status", "--config", config)).toMatchObject({
        code: 2,
        stdout: expect.stringMatching(/ rejected\n.* down\n\n(No status from .*\n){2}$/),
      });
    }, 30_000);
    expect(await spawnOctopii("kv", "get", "a", "--config", config)).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(
        new RegExp(`This client rejected the identity of .*; ${addresses[1]} cannot be reached; `),
      ),
    });
  });

  it("does not affect a client with a valid certificate", async () => {
    const config = writeClientConfig("good", node.client, node.authority);
    expect(await octopii("kv", "put", "a", "b", "--config", config)).toMatchObject({
      code: 0,
      stderr: "",
    });
    expect(await statusOfRunningNodes("--config", config)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/ up\n\n1 voter: 1\.\n\nNode 1: .*\n$/),
    });
  });
});

describe("a node among members of another cluster", () => {
  it("warns once per peer and keeps retrying over QUIC", async () => {
    const [first = 0, second = 0] = await reservePorts(2);
    const members = [first, second].map((port, i) => ({ id: i + 1, address: `127.0.0.1:${port}` }));
    const own = await createSingleNode(join(root, "first"));
    const other = await issueNodeCertificate(otherAuthority, {
      cluster: "lone",
      nodeId: 2,
      name: "node-2",
    });
    writeFileSync(join(own.directory, "other.pem"), other.certificate);
    writeFileSync(join(own.directory, "other.key"), other.privateKey);
    writeFileSync(join(own.directory, "other-authority.pem"), otherAuthority.certificate);
    const options = { transport: "quic", tuning: { reconnectMaxMs: 50 } };
    const files = {
      certificate: "other.pem",
      privateKey: "other.key",
      authorities: "other-authority.pem",
    };
    const configs = [
      own.configure("one", { members, ...options }),
      own.configure("two", { id: 2, directory: "data-2", members, ...files, ...options }),
    ];
    const runs = configs.map((config) => start(["node", "--config", config]));
    try {
      await Promise.all(
        runs.map((run) =>
          run.seen(
            /warn +This node rejected the identity of node \d at 127\.0\.0\.1:\d+: TLS alert \d+, .*\. Check that /,
          ),
        ),
      );
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      for (const { output } of runs)
        expect(output.stderr.match(/ warn .*rejected the identity/g)).toHaveLength(1);
    } finally {
      for (const { child } of runs) child.kill("SIGTERM");
    }
    expect((await Promise.all(runs.map(({ ended }) => ended))).map(({ code }) => code)).toEqual([
      0, 0,
    ]);
  });
});

describe("octopii node changes nothing on disk and rejects", () => {
  async function expectRejection(config: string, expected: RegExp): Promise<void> {
    const before = hashDirectory(node.directory);
    const { code, stdout, stderr } = await spawnOctopii("node", "--config", config);
    expect(stderr).toMatch(expected);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(hashDirectory(node.directory)).toBe(before);
  }

  it("the data directory of another cluster with the same name", async () => {
    const own = await issueNodeCertificate(otherAuthority, {
      cluster: "lone",
      nodeId: 1,
      name: "node-1",
    });
    writeFileSync(join(node.directory, "theirs.pem"), own.certificate);
    writeFileSync(join(node.directory, "theirs.key"), own.privateKey);
    writeFileSync(join(node.directory, "their-authority.pem"), otherAuthority.certificate);
    const files = {
      certificate: "theirs.pem",
      privateKey: "theirs.key",
      authorities: "their-authority.pem",
    };
    const config = node.configure("theirs", files);
    await expectRejection(
      config,
      /^octopii: .+data belongs to node 1 of another cluster named lone: .* start once with both the old and the new one in authorities\.\n$/,
    );
  });
});
