/** Runs the transport conformance suite: `pnpm conformance`. */
import { test } from "node:test";
import * as certificates from "@octopii/certificates";
import { testTlsTransport } from "@octopii/testing/transport-conformance";
import { createTcpTransport } from "@octopii/transport-tcp";
import webSocket from "./web-socket.ts";

const cases = testTlsTransport(
  "WebSocket",
  (options) => createTcpTransport(options, { duplex: webSocket }),
  { certificates },
);
for (const { name, run } of cases) void test(name, run);
