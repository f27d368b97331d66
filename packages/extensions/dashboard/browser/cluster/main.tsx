import { render } from "preact";
import { Frame, useCluster } from "./frame.tsx";

function App() {
  return <Frame {...useCluster()} />;
}

render(<App />, document.body);
