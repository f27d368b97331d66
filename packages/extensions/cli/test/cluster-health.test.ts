import { type Client, CoreError, type MemberStatus, type NodeStatus } from "@octopii/core";
import { describe, expect, it } from "vitest";
import type { ClusterCall } from "../src/client/cluster-command.ts";
import { listMembers } from "../src/cluster/list-members.ts";
import { findUnavailableVoters, isHealthy } from "../src/status/cluster-health.ts";
import { pollNodes } from "../src/status/status-command.ts";
import { toStatusJson } from "../src/status/status-json.ts";
import { renderTable } from "../src/status/status-table.ts";
import { plain } from "../src/terminal/text.ts";

const member = (id: number, fields: Partial<MemberStatus> = {}): MemberStatus => ({
  id,
  address: `n:${id}`,
  membership: "voter",
  matchIndex: 9,
  transports: [],
  connectionError: null,
  ...fields,
});

const node = (id: number, fields: Partial<NodeStatus> = {}) =>
  ({
    id,
    address: `n:${id}`,
    role: id === (fields.leaderId ?? 1) ? "leader" : "follower",
    term: 2,
    leaderId: 1,
    lastIndex: 9,
    appliedIndex: 9,
    halted: null,
    isRecovering: false,
    alarms: [],
    members: [member(1), member(2), member(3)],
    ...fields,
  }) as NodeStatus;

/** Returns a leader that has the given record of node 3. */
const leader = (third: Partial<MemberStatus> = {}) =>
  node(1, { members: [member(1), member(2), member(3, third)] });

/** The responses at the addresses `n:1`, `n:2` and so on. */
type Responses = readonly (NodeStatus | Error)[];
const down = new CoreError("OCTOPII_UNAVAILABLE", "Refused.");

function createClient(responses: Responses): Client {
  const status = async (address: string) => {
    const response = responses[Number(address.slice(2)) - 1] ?? down;
    if (response instanceof Error) throw response;
    return response;
  };
  return { status } as Client;
}

const poll = (...responses: Responses) => pollNodes(createClient(responses), ["n:1"], 1_000);
const otherCluster = node(3, { term: 7, leaderId: 3, members: [member(3)] });

it("shows a replica's own address instead of the service's name that reached it", async () => {
  const rows = await pollNodes(createClient([leader(), node(2), down]), ["s:1"], 1_000);
  expect(toStatusJson("shop", rows).nodes.map(({ address }) => address)).toEqual([
    "n:1",
    "n:2",
    "n:3",
  ]);
  expect(renderTable(rows, 100, plain)[1]).toContain("n:1");
});

describe("octopii status with one address", () => {
  const pendingVote = { waitsFor: "commit", message: "" } as const;
  const diverged = { type: "logDiverged", message: "", index: 1 } as const;

  it.each([
    ["is down", {}, down, "silent"],
    ["is down while it leaves a joint configuration", { membership: "leaving" }, down, "silent"],
    ["has no known address", { address: null }, node(3), "silent"],
    ["denies the request", {}, new CoreError("OCTOPII_PERMISSION_DENIED", "No."), "silent"],
    ["has another node at its address", {}, node(4), "silent"],
    ["has another cluster at its address", { connectionError: "ID" }, node(3), "disconnected"],
    ["has lost the leader", {}, node(3, { leaderId: 0 }), "disconnected"],
    ["is in a later term", {}, node(3, { term: 3 }), "disconnected"],
    ["has a diverged log", {}, node(3, { alarms: [diverged] }), "disconnected"],
    ["has lost data", {}, node(3, { isRecovering: true }), "recovering"],
    ["has no vote according to the leader", { pendingVote }, node(3), "recovering"],
    ["is empty and joins again", {}, node(3, { members: [] }), "recovering"],
  ] as const)("fails and names a voter that %s", async (_, record, response, state) => {
    const rows = await poll(leader(record), node(2), response);
    expect(findUnavailableVoters(rows)).toEqual([{ id: 3, state }]);
    expect(isHealthy(rows, ["logDiverged"])).toBe(false);
  });

  it.each([
    ["voter", [{ id: 3, state: "stalled" }]],
    ["learner", []],
  ] as const)("cannot ignore the stall of a %s", async (membership, unavailable) => {
    const stalled = node(3, { alarms: [{ type: "stalled", message: "" }] });
    const rows = await poll(leader({ membership }), node(2), stalled);
    expect(findUnavailableVoters(rows)).toEqual(unavailable);
    expect(isHealthy(rows, ["stalled"])).toBe(false);
    expect(renderTable(rows, 100, plain).at(-1)).toMatch(/ stalled$/);
  });

  it.each(["learner", "leaving"] as const)("shows the leader's record %s", async (membership) => {
    const rows = await poll(leader({ membership }), node(2), node(3));
    expect(renderTable(rows, 79, plain)[3]).toContain(membership);
    const { nodes } = toStatusJson("c", rows);
    expect(nodes.map((one) => one.membership)).toEqual(["voter", "voter", membership]);
  });

  it("fails while a member has not confirmed the files that another knows", async () => {
    const counts = { count: 1, bytes: 1, missingCount: 0, missingBytes: 0, lostCount: 0 };
    const files = { ...counts, isComplete: true };
    const check = async (third: Partial<NodeStatus>) =>
      isHealthy(await poll({ ...leader(), files }, node(2, { files }), node(3, third)));
    expect(await check({ files })).toBe(true);
    expect(await check({ files: { ...files, missingCount: 1 } })).toBe(true);
    expect(await check({ files: { ...files, isComplete: false } })).toBe(false);
    expect(await check({ files: { ...files, lostCount: 1 } })).toBe(false);
    expect(await check({})).toBe(false);
  });

  it("succeeds while a learner is down", async () => {
    expect(isHealthy(await poll(leader({ membership: "learner" }), node(2)))).toBe(true);
  });

  it("finds the current voters through a removed member", async () => {
    const current = { leaderId: 2, members: [member(2), member(4)] };
    const known = [node(1, { leaderId: 0 }), node(2, current), down];
    expect(isHealthy(await poll(...known, node(4, current)))).toBe(true);
    expect(findUnavailableVoters(await poll(...known))).toEqual([{ id: 4, state: "silent" }]);
  });

  it("fails if two nodes lead, but not if the leader has two addresses", async () => {
    expect(isHealthy(await poll(leader(), node(2), otherCluster))).toBe(false);
    const client = createClient([leader(), node(2), node(3), leader()]);
    expect(isHealthy(await pollNodes(client, ["n:1", "n:4"], 1_000))).toBe(true);
  });

  it("ignores only the named alarms", async () => {
    const halted = { index: 3, term: 1, reason: "", needsRestart: false };
    const alarms = [{ type: "halted" }, { type: "diskLow" }] as unknown as NodeStatus["alarms"];
    const rows = await poll(leader(), node(2), node(3, { halted, alarms }));
    expect(isHealthy(rows, ["halted"])).toBe(false);
    expect(isHealthy(rows, ["halted", "diskLow"])).toBe(true);
  });
});

describe("octopii members list", () => {
  async function list(client: Client, timeoutMs = 1) {
    const output: string[] = [];
    const io = { stdout: { write: (text: string) => output.push(text) } };
    const call = { client, config: { addresses: ["n:1"] }, timeoutMs, json: true, io };
    const error = await listMembers(call as unknown as ClusterCall).catch(String);
    return { ...JSON.parse(output.join("")), error };
  }

  it("shows no lag for a silent member", async () => {
    expect(await list(createClient([leader(), node(2)]))).toMatchObject({
      error: undefined,
      isConfirmed: true,
      members: [{ lag: 0 }, { lag: 0, state: "up" }, { lag: null, state: "silent" }],
    });
  });

  it.each([
    ["a node without a leader", [node(1, { leaderId: 0 })]],
    ["a leader that is cut off", [leader()]],
    ["a deposed leader", [leader(), node(2, { term: 3, leaderId: 3 })]],
    ["one of two clusters", [leader(), node(2), otherCluster]],
  ])("prints the list of %s, and fails", async (_, responses) => {
    expect(await list(createClient(responses))).toMatchObject({
      error: expect.stringContaining("No leader confirmed this list"),
      isConfirmed: false,
      leader: null,
      members: expect.arrayContaining([expect.objectContaining({ id: 3, lag: null })]),
    });
  });

  it("waits for a node that is still replaying an old configuration", async () => {
    const replaying = [node(1, { leaderId: 0 }), node(1, { leaderId: 0 })];
    const status = async (address: string) => {
      if (address !== "n:1") throw down;
      return replaying.pop() ?? node(1, { members: [member(1)] });
    };
    expect(await list({ status } as Client, 60_000)).toMatchObject({ members: [{ id: 1 }] });
  });
});
