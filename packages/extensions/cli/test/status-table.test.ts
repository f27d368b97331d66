import { stripVTControlCharacters } from "node:util";
import type { NodeStatus } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { isHealthy } from "../src/status/cluster-health.ts";
import { describeFailures } from "../src/status/status-command.ts";
import { toStatusJson } from "../src/status/status-json.ts";
import {
  findLeader,
  getLag,
  type NodeRow,
  renderAlarms,
  renderTable,
} from "../src/status/status-table.ts";
import { colourful, measureWidth, plain, revealControls } from "../src/terminal/text.ts";

function status(
  id: number,
  role: NodeStatus["role"],
  term: number,
  commitIndex: number,
  appliedIndex = commitIndex,
): NodeStatus {
  const address = `127.0.0.1:2000${id}`;
  return {
    id,
    cluster: "dev",
    address,
    stateMachine: null,
    role,
    term,
    votedFor: 0,
    leaderId: 1,
    lastIndex: commitIndex,
    commitIndex,
    appliedIndex,
    compactedIndex: 0,
    snapshotIndex: 0,
    halted: null,
    isRecovering: false,
    waitingFor: [],
    octopiiVersion: "1.2.3",
    commitLatency: { count: 0, totalMs: 0 },
    disk: null,
    lastBackupAt: null,
    alarms: [],
    members: [],
  };
}

function row(id: number, state: NodeRow["state"], of: NodeStatus | null): NodeRow {
  return {
    id,
    address: `127.0.0.1:2000${id}`,
    state,
    pid: of === null ? null : 4000 + id,
    status: of,
  };
}

const rows = [
  row(1, "up", status(1, "leader", 12, 1_234)),
  row(2, "up", status(2, "follower", 12, 1_230, 1_200)),
  row(3, "killed", null),
];

describe("renderTable", () => {
  it("aligns its columns", () => {
    expect(renderTable(rows, 79, plain).join("\n")).toBe(
      [
        " node  role      term  commit  applied  lag  address           pid  state",
        "    1  leader      12    1234     1234    0  127.0.0.1:20001  4001  up",
        "    2  follower    12    1230     1200   34  127.0.0.1:20002  4002  up",
        "    3  -            -       -        -    -  127.0.0.1:20003     -  killed",
      ].join("\n"),
    );
  });

  it("omits the pid column if no process ID is known", () => {
    const remote = rows.map((one) => ({ ...one, pid: null }));
    expect(renderTable(remote, 79, plain)[0]).toMatch(/address +state/);
  });

  it("shows the size of each directory, also beside an address that does not fit", () => {
    const disk = { directoryBytes: 230 * 2 ** 20 } as NodeStatus["disk"];
    const render = (address: string) =>
      renderTable([row(1, "up", { ...status(1, "leader", 1, 9), disk, address })], 79, plain);
    expect(render("db-1:7001").join("\n")).toMatch(/size +address .*\n.* 230 MiB +db-1:7001/);
    expect(render("long.".repeat(12))[1]).toMatch(/ 230 MiB +up$/);
  });

  it("renders the same text with and without colours", () => {
    const coloured = renderTable(rows, 79, colourful).map(revealControls);
    expect(coloured.map(stripVTControlCharacters)).toEqual(renderTable(rows, 79, plain));
    expect(coloured[1]).toContain("\x1b[32mleader\x1b[39m");
    expect(coloured[3]).toContain("\x1b[31mkilled\x1b[39m");
  });

  it("fits the widest values into 80 columns", () => {
    const longest = [
      {
        ...row(9, "starting", status(9, "preCandidate", 999, 99_999_999)),
        address: "127.0.0.1:31999",
        pid: 4_194_304,
      },
    ];
    const lines = renderTable([...longest, ...rows], 79, plain);
    expect(Math.max(...lines.map(measureWidth))).toBeLessThanOrEqual(79);
    expect(lines[0]).toContain("state");
  });

  it.each([20, 30, 40, 50, 60, 70])("is never wider than %i columns", (width) => {
    const lines = renderTable(rows, width, colourful);
    expect(lines).toHaveLength(4);
    for (const line of lines) expect(measureWidth(line)).toBeLessThanOrEqual(width);
  });

  it("drops the pid column first, then the address", () => {
    expect(renderTable(rows, 66, plain)[0]).toMatch(/address +pid +state/);
    expect(renderTable(rows, 64, plain)[0]).toMatch(/address +state/);
    expect(renderTable(rows, 50, plain)[0]).toMatch(/lag +state/);
  });

  it("shows a node that rejects the client", () => {
    const rejected = [row(1, "rejected", null)];
    expect(renderTable(rejected, 79, plain)[1]).toMatch(/^ +1 +- .*:20001 {2}rejected$/);
    expect(renderTable(rejected, 79, colourful).map(revealControls)[1]).toContain(
      "\x1b[31mrejected\x1b[39m",
    );
    expect(toStatusJson("dev", rejected)).toMatchObject({
      leader: null,
      nodes: [{ state: "rejected", role: null }],
    });
  });

  it("shows a node that does not respond", () => {
    expect(renderTable([{ ...row(1, "up", null), pid: 77 }], 79, plain)[1]).toMatch(
      /^ +1 +- .* 77 +unresponsive$/,
    );
  });
});

describe("the lag", () => {
  it("is measured against the leader with the highest term", () => {
    const two = [
      row(1, "up", status(1, "leader", 3, 900)),
      row(2, "up", status(2, "leader", 4, 100, 90)),
    ];
    expect(findLeader(two)?.status?.commitIndex).toBe(100);
    expect(two.map((one) => getLag(one, two))).toEqual([0, 10]);
  });

  it("is unknown without a leader", () => {
    const alone = row(2, "up", status(2, "follower", 4, 100));
    expect(findLeader([alone])).toBeUndefined();
    expect(getLag(alone, [alone])).toBeNull();
  });
});

describe("the status as JSON", () => {
  it("uses null for unknown values", () => {
    expect(toStatusJson("dev", rows)).toEqual({
      cluster: "dev",
      leader: 1,
      nodes: [
        expect.objectContaining({
          id: 1,
          role: "leader",
          term: 12,
          commitIndex: 1_234,
          appliedIndex: 1_234,
          lag: 0,
          pid: 4001,
        }),
        expect.objectContaining({ id: 2, role: "follower", lag: 34 }),
        {
          id: 3,
          address: "127.0.0.1:20003",
          state: "killed",
          pid: null,
          role: null,
          membership: null,
          term: null,
          commitIndex: null,
          appliedIndex: null,
          lag: null,
          version: null,
          release: null,
          stateVersion: null,
          octopiiVersion: null,
          clusterVersion: null,
          halted: null,
          isRecovering: false,
          lastBackupAt: null,
          disk: null,
          waitingFor: [],
          alarms: [],
          error: null,
          unreachable: [],
        },
      ],
    });
  });
});

describe("cluster health", () => {
  const leader = row(1, "up", status(1, "leader", 1, 5));
  const follower = status(2, "follower", 1, 5);

  it("requires a leader, but no node outside its configuration", () => {
    expect(isHealthy([leader, row(2, "up", follower), row(3, "down", null)])).toBe(true);
    expect(isHealthy([row(2, "up", follower)])).toBe(false);
  });

  it("fails for a halted node", () => {
    const halted = { index: 3, term: 1, reason: "apply() threw", needsRestart: false };
    expect(isHealthy([leader, row(2, "up", { ...follower, halted })])).toBe(false);
  });

  it("fails for an alarm, and shows it in the table, below it and in JSON", () => {
    const alarms = [{ type: "logDiverged", message: "Replace it.", index: 3 }] as const;
    const rows = [leader, row(2, "up", { ...follower, alarms })];
    expect(isHealthy(rows)).toBe(false);
    expect(renderTable(rows, 100, plain).at(-1)).toContain("alarm");
    expect(renderAlarms(rows, plain)).toEqual(["Alarm logDiverged on node 2: Replace it."]);
    expect(toStatusJson("dev", rows).nodes[1]?.alarms).toEqual(alarms);
  });

  it("fails for a recovering node, and shows it in the table and in JSON", () => {
    const rows = [leader, row(2, "up", { ...follower, isRecovering: true })];
    expect(isHealthy(rows)).toBe(false);
    expect(renderTable(rows, 100, plain).at(-1)).toContain("recovering");
    expect(toStatusJson("dev", rows).nodes[1]?.isRecovering).toBe(true);
  });
});

it("shows what a vote waits for, also if the member's address does not respond", () => {
  const pendingVote = { waitsFor: "address", message: "Why." } as const;
  const member = { id: 2, address: null, matchIndex: 5, connectionError: null, pendingVote };
  const members = [{ ...member, membership: "voter", transports: [] } as const];
  const both = [row(1, "up", { ...status(1, "leader", 1, 5), members }), row(2, "down", null)];
  expect(both.map((one) => describeFailures(one, both))).toEqual([[], ["Why."]]);
  expect(toStatusJson("dev", both).nodes[1]?.pendingVote).toEqual(pendingVote);
});

it("shows that an empty node waits because of bootstrap: false", () => {
  const empty = row(1, "up", { ...status(1, "follower", 0, 0), isBootstrapDisabled: true });
  expect(describeFailures(empty, [empty]).join()).toContain("bootstrap is false");
  expect(toStatusJson("dev", [empty]).nodes[0]?.isBootstrapDisabled).toBe(true);
});

it("shows why a node accepts no commands at the cluster's version", () => {
  const gated = row(1, "up", { ...status(1, "leader", 1, 5), versionProblem: "Upgrade 3." });
  expect(describeFailures(gated, [gated])).toEqual(["Node 1: Upgrade 3."]);
});
