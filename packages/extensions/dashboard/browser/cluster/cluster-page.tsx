import type { DashboardState, MemberRow } from "../../src/index.ts";
import { Chart } from "../shared/chart.tsx";
import { formatBytes, formatCount, formatTime } from "../shared/format.ts";
import { Bar, Grid } from "../shared/grid.tsx";

const headings = [
  "Node",
  "Role",
  "Address",
  "#Term",
  "#Applied",
  "#Lag",
  "#Size",
  "Space used",
  "State",
];
const eventTones = { election: "accent", alarm: "bad", down: "bad", cleared: "good", up: "good" };
const roleTones: Record<string, string> = {
  leader: "accent",
  follower: "",
  learner: "",
  down: "bad",
  stopped: "bad",
};

export function ClusterPage({ state }: { readonly state: DashboardState }) {
  const alarms = state.members.flatMap(({ id, problems }) =>
    problems.filter(({ reason }) => reason === "alarm").map((one) => `Node ${id} · ${one.message}`),
  );
  return (
    <>
      <div id="alarms">
        {alarms.map((alarm) => (
          <div key={alarm} class="notice bad">
            {alarm}
          </div>
        ))}
      </div>
      <section>
        <h2>Members</h2>
        <Grid id="members" headings={headings}>
          {state.members.map(renderMember)}
        </Grid>
      </section>
      <Charts {...state} />
      <section>
        <h2>Versions</h2>
        <Grid id="versions" headings={["Node", "Version", "Release", "State version", "Octopii"]}>
          {state.members.map(renderVersions)}
        </Grid>
      </section>
      {state.members.some(({ lastBackupAt }) => lastBackupAt !== undefined) && (
        <section>
          <h2>Backups</h2>
          <Grid id="backups" headings={["Node", "Backed up to"]}>
            {state.members.map(renderBackup)}
          </Grid>
        </section>
      )}
      <section>
        <h2>Recent elections and alarms</h2>
        <ol id="events">
          {state.events.map(({ time, kind, text }) => (
            <li key={`${time} ${text}`}>
              {time === null ? (
                <span class="muted">Time unknown</span>
              ) : (
                <time>{formatTime(time)}</time>
              )}
              <span class={`badge ${eventTones[kind]}`}>{kind}</span>
              <span>{text}</span>
            </li>
          ))}
          {state.events.length === 0 && <li class="muted">None yet</li>}
        </ol>
      </section>
    </>
  );
}

function renderMember(member: MemberRow, index: number) {
  const { id, role, problems, isCheckingFiles, connectionError } = member;
  const notes = problems.map((one) => (one.reason === "alarm" ? "Alarm raised." : one.message));
  if (role === "down") notes.push("Not responding");
  return (
    <tr key={id} class={role}>
      <td>
        <span class="dot" style={{ background: `var(--series${index % 5})` }} />
        Node {id}
      </td>
      <td>
        <span class={`badge ${roleTones[role] ?? "warn"}`}>{role}</span>
      </td>
      <td class="muted">
        <span class="key">{member.address ?? "–"}</span>
      </td>
      <td class="number">{formatCount(member.term)}</td>
      <td class="number">{formatCount(member.appliedIndex)}</td>
      <td class="number">{formatCount(member.lag)}</td>
      <td class="number">{member.disk === null ? "–" : formatBytes(member.disk.directoryBytes)}</td>
      <td>{member.disk === null ? "–" : <Disk {...member.disk} />}</td>
      <td class={`state ${role === "down" ? "bad" : notes.length > 0 ? "warn" : "good"}`}>
        <div>{[...new Set(notes)].join(" ") || (isCheckingFiles ? "Checking files" : "OK")}</div>
        {connectionError !== null && <small>{connectionError}</small>}
      </td>
    </tr>
  );
}

function renderVersions({ id, version, release, stateVersion, octopiiVersion }: MemberRow) {
  return (
    <tr key={id}>
      <td>Node {id}</td>
      <td>{version ?? "–"}</td>
      <td>{release ?? "–"}</td>
      <td>{stateVersion ?? "–"}</td>
      <td>{octopiiVersion ?? "–"}</td>
    </tr>
  );
}

function renderBackup({ id, lastBackupAt }: MemberRow) {
  return (
    <tr key={id}>
      <td>Node {id}</td>
      <td>{lastBackupAt ? formatTime(lastBackupAt) : "–"}</td>
    </tr>
  );
}

/** Shows the limit that is closer to being reached: the file system or the quota. */
function Disk({ freeBytes, totalBytes, dataBytes, maxDataBytes }: NonNullable<MemberRow["disk"]>) {
  const limits: { name: string; free: number; share: number }[] = [];
  if (totalBytes && freeBytes !== null)
    limits.push({ name: "disk", free: freeBytes, share: 1 - freeBytes / totalBytes });
  if (maxDataBytes && dataBytes !== null)
    limits.push({ name: "quota", free: maxDataBytes - dataBytes, share: dataBytes / maxDataBytes });
  const [limit] = limits.sort((a, b) => b.share - a.share);
  if (limit === undefined) return "–";
  const share = Math.min(1, limit.share);
  return (
    <>
      {Math.round(share * 100)}% of {limit.name}
      <small class="free">
        <span> · </span>
        {formatBytes(Math.max(0, limit.free))} free
      </small>
      <Bar share={share} tone={share >= 0.95 ? "bad" : share >= 0.8 ? "warn" : "accent"} />
    </>
  );
}

function Charts({ samples, members, events }: DashboardState) {
  const last = samples.at(-1);
  const [slowest] = members.toSorted((a, b) => (b.lag ?? -1) - (a.lag ?? -1));
  const shared = {
    times: samples.map(({ time }) => time),
    marks: events.filter(({ kind }) => kind === "election").flatMap(({ time }) => time ?? []),
  };
  return (
    <div class="charts">
      <Chart
        {...shared}
        id="throughput"
        title="Throughput"
        unit="log entries per second"
        figure={last?.entriesPerSecond}
        series={[samples.map((sample) => sample.entriesPerSecond)]}
      />
      <Chart
        {...shared}
        id="latency"
        title="Commit latency"
        unit="mean, in ms"
        figure={last?.commitLatencyMs}
        note={last?.entriesPerSecond === 0 ? "no writes" : ""}
        series={[samples.map((sample) => sample.commitLatencyMs)]}
      />
      <Chart
        {...shared}
        id="lag"
        title="Lag"
        unit="log entries not applied"
        figure={slowest?.lag}
        note={slowest?.lag ? `node ${slowest.id}` : ""}
        series={members.map(({ id }) => samples.map((sample) => sample.lag[id] ?? null))}
      />
    </div>
  );
}
