import { render } from "preact";
import { Frame, useCluster } from "./frame.js";

function App() {
  return <Frame {...useCluster()} />;
}

render(<App />, document.body);
