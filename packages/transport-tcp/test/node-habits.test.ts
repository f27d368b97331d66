import { describe } from "vitest";
import {
  testAsyncCallbacks,
  testByteValues,
} from "../../internal/transport-common/test/support/node-habits.ts";
import { PlainDuplexTransport } from "../../internal/transport-common/test/support/plain-duplex.ts";
import { createNodes } from "./support.ts";

const nodes = createNodes();

describe.each([
  ["TCP", {}],
  ["a custom duplex transport", { duplex: new PlainDuplexTransport() }],
])("on %s", (_name, dependencies) => {
  testByteValues((id, options) => nodes.node(id, options, dependencies));
  testAsyncCallbacks((id, options) => nodes.node(id, options, dependencies));
});
