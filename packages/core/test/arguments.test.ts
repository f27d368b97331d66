import { createManualTime, createMemoryNetwork, createMemoryTransport } from "@octopii/testing";
import { expect, test } from "vitest";
import {
  createClient,
  createNetworkFaults,
  createNode,
  keyValueClient,
  keyValueStore,
} from "../src/index.ts";

const bytes = new Uint8Array(1);
const transport = createMemoryTransport(createMemoryNetwork(createManualTime().scheduler), {
  identity: { name: "n", cluster: "c", nodeId: 1 },
});
const options = { id: 1, cluster: "c", directory: "/n", members: [{ id: 1, address: "a:1" }] };
const node = () => createNode(options, { stateMachine: keyValueStore(), transport });
const client = () => createClient({ addresses: ["a:1"] }, { transport });

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  [
    "dependencies.logger must be a logger",
    () => createNode(options, { stateMachine: keyValueStore(), logger: wrong(String) }),
  ],
  ["task must be a function", () => node().whileLeader(wrong(Promise.resolve()))],
  ["options.timeout is unknown", () => node().propose(bytes, wrong({ timeout: 5 }))],
  [
    "options.consistency must be one of",
    () => node().query(bytes, { consistency: wrong("strong") }),
  ],
  ["member must be a positive integer", () => node().shippingLane.sendFile(wrong("2"), "a")],
  [
    "options.addresses must be an array",
    () => createClient({ addresses: wrong("a:1") }, { transport }),
  ],
  [
    "dependencies.transport must be a transport",
    () => createClient({ addresses: ["a:1"] }, wrong(undefined)),
  ],
  [
    "options.requestTimeoutMs must be a number",
    () => createClient({ addresses: ["a:1"], requestTimeoutMs: wrong("5") }, { transport }),
  ],
  ["options must be an object, not null", () => client().query(bytes, wrong(null))],
  ["address must be host:port", () => client().status(wrong(undefined))],
  ["node ID must be a positive integer, got 2n", () => client().promote(wrong(2n))],
  ["target must be a node, client or session", () => keyValueClient(wrong(keyValueStore()))],
  ["members must be an array", () => createNetworkFaults().partition(wrong(2))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
