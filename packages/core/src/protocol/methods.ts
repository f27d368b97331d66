import { bytesCodec, cborCodec, defineMethod, type Method, voidCodec } from "@octopii/rpc";
import type { NodeStatus } from "../types/status.js";

/** Whether the name is reserved for built-in methods, and never routed to the application. */
export const isOwnMethod = (method: string): boolean => method.startsWith("octopii.");

/** Proposes an encoded envelope. The receiving node forwards it to the leader. */
export const proposeMethod: Method<Uint8Array, Uint8Array> = defineMethod("octopii.propose", {
  request: bytesCodec,
  response: bytesCodec,
});

/** Runs a linearizable query on the receiving node. */
export const queryMethod: Method<Uint8Array, Uint8Array> = defineMethod("octopii.query", {
  request: bytesCodec,
  response: bytesCodec,
});

/** Runs a query against whatever the receiving node has applied. */
export const staleQueryMethod: Method<Uint8Array, Uint8Array> = defineMethod(
  "octopii.query-stale",
  {
    request: bytesCodec,
    response: bytesCodec,
  },
);

/** Returns the status of the receiving node. */
export const statusMethod: Method<void, NodeStatus> = defineMethod("octopii.status", {
  request: voidCodec,
  response: cborCodec<NodeStatus>(),
});

/** Makes the receiving node take a snapshot. Returns the last index included. */
export const snapshotMethod: Method<void, number> = defineMethod("octopii.snapshot", {
  request: voidCodec,
  response: cborCodec<number>(),
});
