import {
  testAsyncCallbacks,
  testByteValues,
} from "../../internal/transport-common/test/support/node-habits.ts";
import { createNodes } from "./support.ts";

const nodes = createNodes();

testByteValues((id, options) => nodes.node(id, options));
testAsyncCallbacks((id, options) => nodes.node(id, options));
