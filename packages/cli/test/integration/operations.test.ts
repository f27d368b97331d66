import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { issueNodeCertificate } from "@octopii/certificates";
import { keyValueClient } from "@octopii/core";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { type DevCluster, openDevCluster } from "../../src/dev/cluster.js";
import { layoutOf } from "../../src/dev/layout.js";
import { findFreePorts } from "../../src/dev/ports.js";
import type { ClusterJson } from "../../src/status-json.js";
import { temporaryDirectory } from "../support/directories.js";
import { octopii } from "../support/in-process.js";
import { checkBuild, type Ended, eventually, program, start } from "../support/program.js";

vi.setConfig({ testTimeout: 120_000, hookTimeout: 60_000 });
const directory = join(temporaryDirectory(), "cluster");
const layout = layoutOf(directory);
let cluster: DevCluster;

beforeAll(async () => {
  checkBuild();
  cluster = await openDevCluster({ directory, nodes: 3, cluster: "test", program });
  await cluster.waitForLeader({ timeoutMs: 30_000 });
});
afterAll(() => cluster?.close());

const asJson = ["--config", layout.client.config, "--json"];
/** Asks from this process: a new one takes longer to start than to be answered. */
const ask = (...args: string[]): ReturnType<typeof octopii> => octopii(...args, ...asJson);
/** Asks from a process of its own, which also has to end. */
const askAnew = (...args: string[]): Promise<Ended> => start([...args, ...asJson]).ended;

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
  return JSON.parse((await ask("members")).stdout) as Listed;
}

/** Writes what node 4 needs, and starts it. */
async function startNewcomer(address: string) {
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
  const config = {
    cluster: "test",
    id: 4,
    join: true,
    directory: "node-4-data",
    members: [{ id: 4, address }],
    certificate: "4.pem",
    privateKey: "4.key",
    authorities: "authority/authority.pem",
  };
  writeFileSync(path("4.json"), JSON.stringify(config));
  return start(["node", "--config", path("4.json")]);
}

describe("an operator", () => {
  it("hands leadership over, and takes snapshots", async () => {
    const { leader, members: before } = await members();
    const next = before.find(({ id }) => id !== leader)?.id ?? 0;
    const { code, stdout } = await askAnew("transfer", String(next));
    expect([code, JSON.parse(stdout)]).toEqual([0, { leader: next }]);
    expect((await members()).leader).toBe(next);
    // Whoever asks again before a shutdown has what they want.
    expect(await ask("transfer", String(next))).toMatchObject({ code: 0, stdout });
    const taken = await askAnew("snapshot", String(next));
    expect(taken.code, taken.stderr).toBe(0);
    expect(JSON.parse(taken.stdout)).toEqual({
      snapshots: [
        { id: next, address: expect.any(String), index: expect.any(Number), error: null },
      ],
    });
  });

  it("brings a new node in, gives it a vote, and takes it out again", async () => {
    await keyValueClient(cluster.client).put("before", new TextEncoder().encode("it came"));
    const [port] = await findFreePorts(1);
    const address = `127.0.0.1:${port}`;
    const newcomer = await startNewcomer(address);
    expect(await askAnew("members", "add", "4", address)).toMatchObject({ code: 0 });
    // Its process may still be starting.
    await newcomer.seen(/takes part/);
    expect((await members()).members.find(({ id }) => id === 4)).toMatchObject({
      membership: "learner",
      address,
    });
    // The client's configuration does not know of it; the members do.
    const { nodes } = JSON.parse((await ask("status")).stdout) as ClusterJson;
    expect(nodes.map(({ id, state }) => `${id} ${state}`)).toEqual([
      "1 up",
      "2 up",
      "3 up",
      "4 up",
    ]);
    const promoted = await ask("members", "promote", "4");
    expect(promoted.code, promoted.stderr).toBe(0);
    expect((await members()).members.find(({ id }) => id === 4)).toMatchObject({
      membership: "voter",
    });
    const kv = keyValueClient({
      propose: () => Promise.reject(new Error("read")),
      query: (r) => cluster.client.queryAt(address, r),
    });
    expect(new TextDecoder().decode((await kv.get("before")) ?? undefined)).toBe("it came");
    expect(await ask("members", "demote", "4")).toMatchObject({ code: 0 });
    expect((await members()).members.find(({ id }) => id === 4)).toMatchObject({
      membership: "learner",
      address,
    });
    expect(await ask("members", "remove", "4")).toMatchObject({ code: 0 });
    await eventually(async () => (await members()).members.length === 3, "the newcomer is out");
    const config = join(directory, "with-4.json");
    const client = JSON.parse(readFileSync(layout.client.config, "utf8")) as {
      readonly addresses: readonly string[];
    };
    writeFileSync(config, JSON.stringify({ ...client, addresses: [...client.addresses, address] }));
    const after = JSON.parse(
      (await octopii("status", "--config", config, "--json")).stdout,
    ) as ClusterJson;
    expect(after.nodes.map(({ id, state }) => `${id} ${state}`)).toEqual([
      "1 up",
      "2 up",
      "3 up",
      "4 no member",
    ]);
    newcomer.child.kill("SIGTERM");
    expect(await newcomer.ended).toMatchObject({ code: 0 });
  });

  it("hears in a sentence why something cannot be", async () => {
    const { leader, members: listed } = await members();
    const cases: [args: string[], code: number, message: RegExp][] = [
      [["transfer", "9"], 1, /Node 9 is not a member/],
      [["members", "promote", "9"], 1, /Node 9 is not a member/],
      [["members", "remove", "9"], 1, /Node 9 is not a member/],
      [["members", "add", String(leader), "127.0.0.1:1"], 1, /is already a voter/],
      [
        ["members", "add", "5", listed[0]?.address ?? ""],
        1,
        /Node 1 is the member at .*; give another address/,
      ],
      [["members", "add", "four", "127.0.0.1:1"], 2, /'four' is invalid .* Expected an integer/],
      [["members", "add", "4", "nowhere"], 2, /'nowhere' is invalid .* Expected host:port/],
      [["members", "remvoe", "1"], 2, /did you mean remove\?/],
      [["members", "--timeout", "soon"], 2, /--timeout .* 'soon' is invalid\. Expected an integer/],
      [["snapshot", "9"], 2, /Node 9 is not a member/],
    ];
    for (const [args, code, message] of cases) {
      const ended = await ask(...args);
      expect([ended.code, ended.stdout], args.join(" ")).toEqual([code, ""]);
      expect(ended.stderr).toMatch(message);
    }
  });
});
