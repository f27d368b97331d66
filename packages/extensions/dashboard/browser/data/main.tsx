import { render } from "preact";
import { Frame, useCluster } from "../cluster/frame.tsx";
import { useRead } from "./api.ts";
import { ActionFailure, Failure, NavLink } from "./controls.tsx";
import { CronPage, LocksPage } from "./coordination-pages.tsx";
import { HandlersPage } from "./handlers-page.tsx";
import { JobsPage } from "./jobs-page.tsx";
import { useRoute } from "./route.ts";
import { TablesPage } from "./tables-page.tsx";
import { TimersPage } from "./timers-page.tsx";

/** A page with a `table` exists only for a store that has it. */
const pages = [
  { name: "tables", label: "Tables", Page: TablesPage },
  { name: "jobs", label: "Jobs", Page: JobsPage },
  { name: "timers", label: "Timers", Page: TimersPage },
  { name: "cron", label: "Cron", Page: CronPage, table: "cronJobs" },
  { name: "locks", label: "Locks", Page: LocksPage, table: "lockClaims" },
  { name: "handlers", label: "Handlers", Page: HandlersPage },
];
const advice = "If you have restarted the command, open the new URL that it printed.";

function App() {
  const cluster = useCluster();
  if (cluster.data?.mayBeStore === false) return <Frame {...cluster} advice={advice} />;
  return <StoreApp {...cluster} />;
}

function StoreApp(cluster: ReturnType<typeof useCluster>) {
  const route = useRoute();
  const { data: store, error } = useRead("describe", null, 3_000);
  const available = pages.filter(
    ({ table }) => table === undefined || store?.tables.some(({ name }) => name === table),
  );
  const current = available.find(({ name }) => name === route.page);
  const badge = store && (
    <span class={store.mayEdit ? "badge warn" : "badge"}>
      {store.mayEdit ? "Admin" : "Read-only"}
    </span>
  );
  const tabs = (
    <nav id="pages" class="tabs">
      <NavLink route={{}} label="Cluster" isCurrent={current === undefined} />
      {available.map(({ name, label }) => (
        <NavLink key={name} route={{ page: name }} label={label} isCurrent={name === route.page} />
      ))}
    </nav>
  );
  const placeholder =
    error === undefined ? <p class="empty">Loading…</p> : <Failure error={error} />;
  const page = current && (store ? <current.Page route={route} store={store} /> : placeholder);
  return (
    <>
      <Frame {...cluster} advice={advice} badge={badge} tabs={tabs} page={page} />
      <ActionFailure />
    </>
  );
}

render(<App />, document.body);
