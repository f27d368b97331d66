import {
  testAsyncCallbacks,
  testByteValues,
} from "../../internal/transport-common/test/support/node-habits.js";
import { createNodes } from "./support.js";

const nodes = createNodes();

testByteValues((id, options) => nodes.node(id, options));
testAsyncCallbacks((id, options) => nodes.node(id, options));
