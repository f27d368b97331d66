import { render } from "preact";
import { ClusterApp } from "./cluster-app.js";
import { useCluster } from "./header.js";

function App() {
  return <ClusterApp {...useCluster()} />;
}

render(<App />, document.body);
