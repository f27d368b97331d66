import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import type { DashboardState } from "../../src/index.ts";
import { formatClock } from "../shared/format.ts";
import { locate, type Polled, usePoll } from "../shared/use-poll.ts";
import { ClusterPage } from "./cluster-page.tsx";
import { isRunning, summarizeMembers } from "./summarize-members.ts";

const timeoutMs = 5_000;

export function useCluster(): Polled<DashboardState> {
  return usePoll("cluster", async () => {
    const signal = AbortSignal.timeout(timeoutMs);
    const response = await fetch(locate("dashboard.json"), { signal });
    if (!response.ok) throw new Error(`HTTP ${response.status}`);
    return (await response.json()) as DashboardState;
  });
}

function getHealth({ data, error }: Polled<DashboardState>): [tone: string, text: string] {
  if (error !== undefined) return ["warn", "Disconnected"];
  if (data === undefined) return ["", "Connecting"];
  if (data.leaderId === null) return ["bad", "No leader"];
  const healthy = data.members.filter(isRunning).filter(({ problems }) => problems.length === 0);
  return healthy.length < data.members.length ? ["warn", "Degraded"] : ["good", "Healthy"];
}

/** The header and the page below it. */
export function Frame(
  props: Polled<DashboardState> & {
    /** Replaces the links to other members while the server is unreachable. */
    advice?: string;
    badge?: ComponentChildren;
    tabs?: ComponentChildren;
    /** Default: the cluster page. */
    page?: ComponentChildren;
  },
) {
  const { data, error, advice } = props;
  const [tone, health] = getHealth(props);
  const title = [health, data?.cluster, "Octopii"].filter(Boolean).join(" · ");
  useEffect(() => {
    document.title = title;
  }, [title]);
  const shownAt = data?.samples.at(-1)?.time;
  return (
    <>
      <header>
        <h1>
          <span>Octopii</span> <b id="cluster">{data?.cluster}</b>
        </h1>
        <span id="health" class={`badge ${tone}`} role="status">
          {health}
        </span>
        {props.badge}
        {data && (
          <span id="summary">
            {data.leaderId !== null && `Node ${data.leaderId} is the leader · `}
            Term {data.term} · {summarizeMembers(data.members)}
            {data.lastBackupAt && ` · Backed up to ${new Date(data.lastBackupAt).toLocaleString()}`}
          </span>
        )}
      </header>
      {error !== undefined && (
        <div id="offline" class="notice warn" role="alert">
          Cannot reach {location.host} ({error}).
          {shownAt !== undefined && ` Showing the state at ${formatClock(shownAt)}.`} Retrying.{" "}
          {advice ?? data?.members.map(renderLink)}
        </div>
      )}
      {props.tabs}
      <main class={error === undefined ? "" : "stale"}>
        {props.page ?? (data && <ClusterPage state={data} />)}
      </main>
    </>
  );
}

/** Links to this page on another member's host, which usually serves it on the same port. */
function renderLink({ id, address }: DashboardState["members"][number]) {
  const host = (address ?? "").replace(/:\d+$/, "");
  const url = new URL(location.href);
  url.hostname = host;
  if (url.hostname === location.hostname || /^(127\.|localhost$|\[::1\]$)/.test(host)) return null;
  return <a href={url.href}>Try node {id}</a>;
}
