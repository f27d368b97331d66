import { render } from "preact";
import { ClusterPage } from "./cluster-page.js";
import { Header, useCluster } from "./header.js";

function App() {
  const cluster = useCluster();
  return (
    <>
      <Header {...cluster} />
      <main class={cluster.error === undefined ? "" : "stale"}>
        {cluster.data && <ClusterPage state={cluster.data} />}
      </main>
    </>
  );
}

render(<App />, document.body);
