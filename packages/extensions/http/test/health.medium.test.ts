import type { NodeStatus, StateMachine } from "@octopii/core";
import { describe, expect, it, vi } from "vitest";
import { describeAlarm } from "../src/problems.ts";
import { createHosts } from "./hosts.ts";

describe("/livez and /readyz", () => {
  it("follow a node from before its start until after its close", async () => {
    const { hosts, start, run } = createHosts();
    const [{ node, get }] = hosts;
    expect(await get("/livez")).toBe("200 ok\n");
    expect(await get("/readyz")).toMatch(/^503 notRunning: /);
    for (const host of await start()) expect(await host.get("/readyz")).toBe("200 ok\n");
    await run(node.close());
    expect(await get("/livez")).toMatch(/^503 notRunning: /);
    expect(await get("/readyz")).toMatch(/^503 notRunning: /);
  });

  it("report a node without a quorum as live but not ready", async () => {
    const { start, run, world } = createHosts();
    const [leader, first, second] = await start();
    await run(Promise.all([first.node.close(), second.node.close()]));
    await world.runUntil(() => leader.node.leader === null);
    expect(await leader.get("/readyz")).toMatch(/^503 noLeader: No leader is known/);
    expect(await leader.get("/livez")).toBe("200 ok\n");
  });

  it("report a node whose code cannot use the state as live but not ready", async () => {
    const [{ node, get }] = await createHosts().start();
    vi.spyOn(node, "status").mockReturnValue({ ...node.status(), cannotUseState: true });
    expect(await get("/readyz")).toMatch(/^503 version: .* deployStuck/);
    expect(await get("/livez")).toBe("200 ok\n");
  });

  it("report why a cluster is too old for the node", async () => {
    const [{ node, get }] = await createHosts().start();
    vi.spyOn(node, "status").mockReturnValue({ ...node.status(), versionProblem: "Upgrade 3." });
    expect(await get("/readyz")).toBe("503 version: Upgrade 3.\n");
    expect(await get("/livez")).toBe("200 ok\n");
  });

  it("name the members that a bootstrap waits for", async () => {
    const { hosts, run } = createHosts();
    await run(hosts[0].node.start());
    expect(await hosts[0].get("/readyz")).toMatch(/^503 noLeader: .* node 2 and node 3/);
  });

  it("report a follower that lacks entries, although it has applied its own log", async () => {
    const { start } = createHosts();
    const [leader, follower] = await start();
    const status = { ...leader.node.status(), commitIndex: 99 };
    const ahead = vi.spyOn(follower.node, "memberStatus").mockResolvedValue(status);
    expect(await follower.get("/readyz")).toMatch(/^503 lagging: .* entry 99 more than 1000 ms/);
    ahead.mockRestore();
    expect(await follower.get("/readyz")).toBe("200 ok\n");
  });

  it("report a leader that does not respond, with one request for all callers", async () => {
    const { start, run } = createHosts();
    const [leader, { node, handler }] = await start();
    vi.spyOn(node, "status").mockReturnValue(node.status());
    await run(leader.node.close());
    const requests = vi.spyOn(node, "memberStatus");
    const probes = [1, 2, 3].map(() => handler.fetch(new Request("http://localhost/readyz")));
    for (const response of await run(Promise.all(probes)))
      expect(await response.text()).toMatch(/^noLeader: .* did not respond \(OCTOPII_/);
    expect(requests).toHaveBeenCalledTimes(1);
  });

  it.each<[Partial<NodeStatus>, RegExp]>([
    [{ isRecovering: true }, /^503 recovering: /],
    [{ isBootstrapDisabled: true }, /^503 noLeader: .* bootstrap is false/],
    [{ members: [] }, /^503 notMember: /],
    [
      { alarms: [{ type: "logDiverged", index: 1, message: "Why." }] },
      /^503 alarm: logDiverged: Why/,
    ],
    [
      {
        alarms: [
          {
            type: "stateDiverged",
            message: "No majority.",
            fromIndex: 1,
            toIndex: 1,
            differingNodes: [2, 3],
            minorityNodes: [],
          },
        ],
      },
      /^503 alarm: stateDiverged: No majority/,
    ],
  ])("report %o", async (change, expected) => {
    const [{ node, get }] = await createHosts().start();
    vi.spyOn(node, "status").mockReturnValue({ ...node.status(), ...change });
    expect(await get("/readyz")).toMatch(expected);
    expect(await get("/livez")).toBe("200 ok\n");
  });

  it("omit errors of the state machine, which may quote stored values", async () => {
    const failing: StateMachine = {
      apply() {
        throw new Error("cannot parse hunter2");
      },
      query: () => new Uint8Array(),
    };
    const { start, run } = createHosts(() => ({ ...failing }));
    const [{ node, get }] = await start();
    await expect(run(node.propose(new Uint8Array(1)))).rejects.toThrow("hunter2");
    const alarms = [
      { type: "digestFailed", message: "cannot hash hunter2" },
      { type: "snapshotFailed", message: "cannot encode hunter2" },
    ] as const;
    for (const alarm of alarms) expect(describeAlarm(alarm)).not.toContain("hunter2");
    vi.spyOn(node, "status").mockReturnValue({ ...node.status(), alarms });
    expect(await get("/readyz")).toMatch(/^503 halted: .*\nalarm: digestFailed/);
    for (const path of ["/readyz", "/livez", "/metrics", "/dashboard.json", "/"])
      expect(await get(path)).not.toContain("hunter2");
  });

  it.each([
    ["quotaExceeded", {}, 200],
    ["memoryLow", {}, 200],
    ["diskLow", { freeBytes: 1e7, freeInodes: 5 }, 200],
    ["diskLow", { freeBytes: 1e3 }, 503],
    ["diskLow", { freeInodes: 0 }, 503],
  ] as const)("stay ready while deletes can make room: %s %o", async (type, space, code) => {
    const [{ node, get, sleep }] = await createHosts().start();
    await sleep(1_100);
    const status = node.status();
    const disk = status.disk && { ...status.disk, ...space };
    vi.spyOn(node, "status").mockReturnValue({ ...status, disk, alarms: [{ type, message: "" }] });
    expect(await get("/readyz")).toMatch(new RegExp(`^${code} `));
  });

  it.each([
    "jobsFailing",
    "jobsOverdue",
    "indexFailed",
    "deployStuck",
    "backupLate",
    "otherCluster",
    "duplicateNode",
    "rotationUnfinished",
    "leaderTaskStuck",
  ] as const)("stay ready with %s, which the dashboard lists as a problem", async (type) => {
    const [{ node, get }] = await createHosts().start();
    const alarms = [{ type, message: "Why." }];
    vi.spyOn(node, "status").mockReturnValue({ ...node.status(), alarms });
    expect(await get("/readyz")).toBe("200 ok\n");
    expect(await get("/dashboard.json")).toContain(`"reason":"alarm","message":"${type}: Why."`);
  });

  it("stays ready with an alarm about time", async () => {
    const idle = { apply: () => new Uint8Array(), query: () => new Uint8Array() };
    const { start, run } = createHosts(() => ({ ...idle }));
    const [{ node, get }] = await start();
    await run(node.propose(new Uint8Array(1)));
    const alarms = (["clockSkew", "timeAhead"] as const).map((type) => ({ type, message: "" }));
    const getStatus = node.status.bind(node);
    vi.spyOn(node, "status").mockImplementation(() => ({ ...getStatus(), alarms }));
    expect(await get("/readyz")).toMatch(/^200/);
  });
});
