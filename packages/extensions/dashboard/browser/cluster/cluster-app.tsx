import type { DashboardState } from "../../src/index.js";
import type { Polled } from "../shared/use-poll.js";
import { ClusterPage } from "./cluster-page.js";
import { Header } from "./header.js";

/** The dashboard without the pages of a store. */
export function ClusterApp(cluster: Polled<DashboardState> & { advice?: string }) {
  return (
    <>
      <Header {...cluster} />
      <main class={cluster.error === undefined ? "" : "stale"}>
        {cluster.data && <ClusterPage state={cluster.data} />}
      </main>
    </>
  );
}
