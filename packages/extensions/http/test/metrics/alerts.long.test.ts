import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { descriptions } from "../../src/metrics/descriptions.ts";
import { createDirectory, requireProgram, root, rulesFile } from "./programs.ts";

const rules = readFileSync(rulesFile, "utf8");
const findAll = (text: string, pattern: RegExp): string[] => text.match(pattern) ?? [];
const alerts = findAll(rules, /(?<=alert: )\w+/g);

/** The values of each series, one per minute, in promtool's notation. A number is constant. */
type Series = Readonly<Record<string, number | string>>;

const healthy: Series = {
  up: 1,
  node_running: 1,
  node_has_leader: 1,
  node_recovering: 0,
  node_halted: 0,
  'peer_connected{peer="2"}': 1,
  'peer_lag_entries{peer="2"}': 20,
  raft_leader_changes_total: "1x50 4x10",
  'raft_stalls_total{part="storage"}': 1,
  'raft_snapshots_total{phase="failed"}': 1,
  'raft_snapshots_total{phase="available"}': "0+1x60",
  'alarm_active{type="diskLow"}': 0,
  data_size_bytes: 70,
  data_quota_bytes: 100,
  disk_free_bytes: 20,
  disk_size_bytes: 100,
  'wal_fsync_duration_seconds_bucket{le="0.25"}': "0+999x60",
  'wal_fsync_duration_seconds_bucket{le="1"}': "0+1000x60",
  'wal_fsync_duration_seconds_bucket{le="+Inf"}': "0+1000x60",
  'event_loop_delay_seconds_bucket{le="0.25"}': "0+1200x60",
  event_loop_delay_seconds_count: "0+1200x60",
  'certificate_expiration_timestamp_seconds{kind="node"}': 15 * 86_400,
  'certificate_lifetime_seconds{kind="node"}': 365 * 86_400,
  files_lost: 0,
  store_dead_letters: 0,
  'commands_total{name="put",result="ok"}': "0+1000x60",
  'commands_total{name="put",result="error"}': "0+10x60",
  'commands_total{name="pay",result="rejected"}': "0+1x60",
  'queries_total{name="get",result="error"}': 7,
};

/** How each case differs from a healthy node, and the alerts that fire after an hour. */
const cases: readonly (readonly [Series, ...alerts: string[]])[] = [
  [{}],
  [{ node_has_leader: 0 }, "NoLeader"],
  [{ node_running: 0, node_has_leader: 0 }, "NodeDown"],
  [{ up: "1x9 0x50", node_running: "1x9 stale" }, "NodeDown", "ClusterMissing"],
  [{ 'peer_connected{peer="2"}': 0, 'peer_lag_entries{peer="2"}': 5_000 }, "PeerUnreachable"],
  [{ 'peer_lag_entries{peer="2"}': 5_000 }, "FollowerLagging"],
  [{ raft_leader_changes_total: "0+1x60" }, "FrequentElections"],
  [{ node_recovering: 1 }, "NodeRecovering"],
  [{ node_halted: 1 }, "StateMachineHalted"],
  [{ 'alarm_active{type="logDiverged"}': 1 }, "ReplicaDiverged"],
  [{ 'alarm_active{type="stateDamaged"}': 1 }, "ReplicaDiverged"],
  [{ 'alarm_active{type="stateDiverged"}': 1 }, "ReplicaDiverged"],
  [{ 'alarm_active{type="digestFailed"}': 1 }, "DigestFailed"],
  [{ 'alarm_active{type="otherCluster"}': 1 }, "OtherCluster"],
  [{ 'alarm_active{type="duplicateNode"}': 1 }, "DuplicateNode"],
  [{ 'alarm_active{type="rotationUnfinished"}': 1 }, "RotationUnfinished"],
  [{ 'alarm_active{type="snapshotSlow"}': 1 }, "ReplicaImpaired"],
  [{ 'alarm_active{type="logUnreadable"}': 1 }, "ReplicaImpaired"],
  [{ 'alarm_active{type="filesMissing"}': 1 }, "FilesMissing"],
  [{ files_lost: 1 }, "FilesLost"],
  [{ 'alarm_active{type="quotaExceeded"}': 1 }, "QuotaExceeded"],
  [{ 'alarm_active{type="diskLow"}': 1 }, "DiskLow"],
  [{ 'alarm_active{type="overloaded"}': 1 }, "Overloaded"],
  [{ 'alarm_active{type="leaderTaskStuck"}': 1 }, "LeaderTaskStuck"],
  [{ 'alarm_active{type="keysNearLimit"}': 1 }, "KeysNearLimit"],
  [{ 'alarm_active{type="memoryLow"}': 1 }, "MemoryLow"],
  [{ 'alarm_active{type="clockSkew"}': 1 }, "ClockSkew"],
  [{ 'alarm_active{type="timeAhead"}': 1 }, "TimeAhead"],
  [{ data_size_bytes: 90 }, "SpaceRunningOut"],
  [{ disk_free_bytes: 5 }, "SpaceRunningOut"],
  [{ 'wal_fsync_duration_seconds_bucket{le="0.25"}': "0+900x60" }, "SlowFsync"],
  [{ 'raft_stalls_total{part="storage"}': "0x55 1x5" }, "NodeStalled"],
  [{ 'alarm_active{type="stalled"}': 1 }, "NodeStalled"],
  [{ event_loop_delay_seconds_count: "0+1203x60" }, "EventLoopBlocked"],
  [{ 'raft_snapshots_total{phase="failed"}': "0x55 1x5" }, "SnapshotsFailing"],
  [{ 'certificate_expiration_timestamp_seconds{kind="node"}': 86_400 }, "CertificateExpiring"],
  [
    {
      'certificate_expiration_timestamp_seconds{kind="node"}': 3 * 86_400,
      'certificate_lifetime_seconds{kind="node"}': 7 * 86_400,
    },
  ],
  [
    {
      'certificate_expiration_timestamp_seconds{kind="node"}': 86_400,
      'certificate_lifetime_seconds{kind="node"}': 7 * 86_400,
    },
    "CertificateExpiring",
  ],
  [{ 'alarm_active{type="backupLate"}': 1 }, "BackupOverdue"],
  [{ 'commands_total{name="pay",result="error"}': "0+1x60" }, "HandlerFailing"],
  [{ 'queries_total{name="get",result="error"}': "0+1x60" }, "HandlerFailing"],
  [{ store_dead_letters: 1 }, "DeadLetters"],
  [{ 'alarm_active{type="indexFailed"}': 1 }, "IndexFailed"],
  [{ 'alarm_active{type="deployStuck"}': 1 }, "DeployStuck"],
  [{ 'alarm_active{type="jobsFailing"}': 1 }, "JobsFailing"],
  [{ 'alarm_active{type="jobsOverdue"}': 1 }, "JobsOverdue"],
];

function toInput([selector, values]: [string, number | string], namespace: string): object {
  const [name, labels = ""] = selector.split(/[{}]/);
  const target = `namespace="${namespace}",job="shop",instance="${namespace}-0"`;
  return {
    series:
      name === "up" ? `up{${target}}` : `octopii_${name}{${target},cluster="c",node="1",${labels}}`,
    values: typeof values === "number" ? `${values}+0x60` : values,
  };
}

test("has a runbook entry and a test case for each alert", () => {
  const path = "docs/operate/alerts.md";
  const names = findAll(readFileSync(join(root, path), "utf8"), /(?<=^### )Octopii\w+$/gm);
  const entries = names.map((name) => `${path}#${name.toLowerCase()}`);
  const links = findAll(rules, /(?<=runbook: )\S+/g);
  expect(entries.sort()).toEqual(links.toSorted());
  expect(links.map((link) => link.split("#")[1])).toEqual(alerts.map((a) => a.toLowerCase()));
  const tested = cases.flatMap(([, ...names]) => names.map((name) => `Octopii${name}`));
  expect(new Set(tested)).toEqual(new Set(alerts));
});

test("uses only metrics that exist", () => {
  for (const name of findAll(rules, /octopii_\w+/g))
    expect(descriptions).toHaveProperty(name.replace(/_(bucket|count)$/, ""));
});

test("passes promtool, and fires each alert only for its cause", (context) => {
  const promtool = requireProgram("promtool", context);
  const tests = cases.map(([changes, ...names]) => ({
    interval: "1m",
    // A healthy cluster of the same name must hide no alert.
    input_series: [
      ...Object.entries({ ...healthy, ...changes }).map((one) => toInput(one, "production")),
      ...Object.entries(healthy).map((one) => toInput(one, "staging")),
    ],
    promql_expr_test: [
      {
        expr: 'count by (alertname, namespace) (ALERTS{alertstate="firing"})',
        eval_time: "60m",
        exp_samples: names.map((name) => ({
          labels: `{alertname="Octopii${name}",namespace="production"}`,
          value: 1,
        })),
      },
    ],
  }));
  const file = join(createDirectory(), "test.json");
  writeFileSync(file, JSON.stringify({ rule_files: [rulesFile], tests }));
  for (const args of [
    ["check", "rules", rulesFile],
    ["test", "rules", file],
  ]) {
    const { status, stdout, stderr } = spawnSync(promtool, args, { encoding: "utf8" });
    expect(status, stdout + stderr).toBe(0);
  }
});
