import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { issueNodeCertificate } from "@octopii/certificates";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { connectStore, readClientConfig } from "../../src/config/client-config.ts";
import { type DevCluster, openDevCluster } from "../../src/dev/cluster.ts";
import { createLayout } from "../../src/dev/layout.ts";
import type { ClusterJson } from "../../src/status/status-json.ts";
import { createDevDirectory, temporaryDirectory } from "../support/directories.ts";
import { octopii, statusOfRunningNodes } from "../support/in-process.ts";
import { checkBuild, type Ended, eventually, program, start } from "../support/program.ts";

vi.setConfig({ testTimeout: 120_000, hookTimeout: 60_000 });
const directory = createDevDirectory(join(temporaryDirectory(), "cluster"));
const layout = createLayout(directory);
let cluster: DevCluster;
/**
 * An election during a change makes its outcome unknown. A timeout of 3 s outlasts the stalls of a
 * busy machine.
 */
const tuning = { electionTicks: 30 };

beforeAll(async () => {
  checkBuild();
  for (const { config } of [1, 2, 3].map((id) => layout.node(id))) {
    mkdirSync(dirname(config), { mode: 0o700 });
    writeFileSync(config, JSON.stringify({ tuning }));
  }
  cluster = await openDevCluster({ directory, nodes: 3, cluster: "test", program });
  await cluster.waitForLeader({ timeoutMs: 30_000 });
});
afterAll(() => cluster?.close());

const asJson = ["--config", layout.client.config, "--json"];
/** Runs a command in this process, which is much faster than starting a new one. */
const runCommand = (...args: string[]): ReturnType<typeof octopii> => octopii(...args, ...asJson);
/** Runs a command in a new process, which also checks that the process exits. */
const spawnCommand = (...args: string[]): Promise<Ended> => start([...args, ...asJson]).ended;

interface Listed {
  readonly leader: number;
  readonly members: readonly {
    readonly id: number;
    readonly membership: string;
    readonly lag: number;
    readonly address: string;
  }[];
}

async function members(): Promise<Listed> {
  return JSON.parse((await runCommand("members")).stdout) as Listed;
}

/** Writes the certificate and configuration of node 4, and starts it. */
async function startJoiningNode(address: string) {
  const authority = {
    certificate: readFileSync(layout.authority.certificate, "utf8"),
    privateKey: readFileSync(layout.authority.privateKey, "utf8"),
  };
  const issued = await issueNodeCertificate(authority, {
    cluster: "test",
    nodeId: 4,
    name: "node-4",
  });
  const path = (name: string): string => join(directory, name);
  writeFileSync(path("4.pem"), issued.certificate);
  writeFileSync(path("4.key"), issued.privateKey, { mode: 0o600 });
  const current = (await members()).members.map((one) => ({ id: one.id, address: one.address }));
  const config = {
    cluster: "test",
    id: 4,
    join: true,
    tuning,
    directory: "node-4-data",
    members: [...current, { id: 4, address }],
    certificate: "4.pem",
    privateKey: "4.key",
    authorities: "authority/authority.pem",
  };
  writeFileSync(path("4.json"), JSON.stringify(config));
  return start(["node", "--config", path("4.json")]);
}

describe("the administration commands", () => {
  it("transfer leadership and take snapshots", async () => {
    const { leader, members: before } = await members();
    const next = before.find(({ id }) => id !== leader)?.id ?? 0;
    const { code, stdout } = await spawnCommand("transfer", String(next));
    expect([code, JSON.parse(stdout)]).toEqual([0, { leader: next }]);
    expect((await members()).leader).toBe(next);
    // Transferring to the current leader succeeds, so the command is safe to repeat.
    expect(await runCommand("transfer", String(next))).toMatchObject({ code: 0, stdout });
    const taken = await spawnCommand("snapshot", String(next));
    expect(taken.code, taken.stderr).toBe(0);
    expect(JSON.parse(taken.stdout)).toEqual({
      snapshots: [
        { id: next, address: expect.any(String), index: expect.any(Number), error: null },
      ],
    });
  });

  it("add, promote, demote and remove a node", async () => {
    await cluster.store.commands.kvPut({ key: "before", value: "it came" });
    const port = await reservePort();
    const address = `127.0.0.1:${port}`;
    const joiningNode = await startJoiningNode(address);
    expect(await spawnCommand("members", "add", "4", address)).toMatchObject({ code: 0 });
    // Its process may still be starting.
    await joiningNode.seen(/Node started/);
    expect((await members()).members.find(({ id }) => id === 4)).toMatchObject({
      membership: "learner",
      address,
    });
    // Node 4 is not in the client's configuration, so `status` must discover it from the members.
    const { nodes } = JSON.parse((await statusOfRunningNodes(...asJson)).stdout) as ClusterJson;
    expect(nodes.map(({ id, state }) => `${id} ${state}`)).toEqual([
      "1 up",
      "2 up",
      "3 up",
      "4 up",
    ]);
    const promoted = await runCommand("members", "promote", "4");
    expect(promoted.code, promoted.stderr).toBe(0);
    expect((await members()).members.find(({ id }) => id === 4)).toMatchObject({
      membership: "voter",
    });
    await using joined = await connectStore({
      ...(await readClientConfig(`${cluster.directory}/client.json`)),
      addresses: [address],
    });
    expect(await joined.queries.kvGet("before")).toMatchObject({ value: "it came" });
    expect(await runCommand("members", "demote", "4")).toMatchObject({ code: 0 });
    expect((await members()).members.find(({ id }) => id === 4)).toMatchObject({
      membership: "learner",
      address,
    });
    expect(await runCommand("members", "remove", "4")).toMatchObject({ code: 0 });
    await eventually(async () => (await members()).members.length === 3, "node 4 is removed");
    const config = join(directory, "with-4.json");
    const client = JSON.parse(readFileSync(layout.client.config, "utf8")) as {
      readonly addresses: readonly string[];
    };
    writeFileSync(config, JSON.stringify({ ...client, addresses: [...client.addresses, address] }));
    const after = JSON.parse(
      (await statusOfRunningNodes("--config", config, "--json")).stdout,
    ) as ClusterJson;
    expect(after.nodes.map(({ id, state }) => `${id} ${state}`)).toEqual([
      "1 up",
      "2 up",
      "3 up",
      "4 non-member",
    ]);
    joiningNode.child.kill("SIGTERM");
    expect(await joiningNode.ended).toMatchObject({ code: 0 });
  });

  it("explain in one line why a request is invalid", async () => {
    const { leader, members: listed } = await members();
    const cases: [args: string[], code: number, message: RegExp][] = [
      [["transfer", "9"], 1, /Node 9 is not a member/],
      [["members", "promote", "9"], 1, /Node 9 is not a member/],
      [["members", "remove", "9"], 1, /Node 9 is not a member/],
      [["members", "add", String(leader), "127.0.0.1:1"], 1, /is already a voter/],
      [
        ["members", "add", "5", listed[0]?.address ?? ""],
        1,
        /Address .* belongs to node 1\. Use another address/,
      ],
      [["members", "add", "four", "127.0.0.1:1"], 2, /'four' is invalid .* Expected an integer/],
      [["members", "add", "4", "nowhere"], 2, /'nowhere' is invalid .* Expected host:port/],
      [["members", "remvoe", "1"], 2, /did you mean remove\?/],
      [["members", "--timeout", "soon"], 2, /--timeout .* 'soon' is invalid\. Expected an integer/],
      [["snapshot", "9"], 2, /Node 9 is not a member/],
    ];
    for (const [args, code, message] of cases) {
      const ended = await runCommand(...args);
      expect([ended.code, ended.stdout], args.join(" ")).toEqual([code, ""]);
      expect(ended.stderr).toMatch(message);
    }
  });
});
