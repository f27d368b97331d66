import type { Node } from "@octopii/core";
import type { RpcRouter } from "@octopii/rpc";
import type { BatcherDependencies } from "../client/batcher.js";
import { Caller, type CallerOptions, defaultMaxEntryBytes } from "../client/caller.js";
import type { StoreDefinition } from "../definition/definition.js";
import { createNotLeaderError } from "../executor/executor.js";
import type { Handlers } from "../executor/handlers.js";
import type { Reads } from "../executor/reads.js";
import type { Submitter } from "../executor/transaction.js";
import { runBatch } from "../requests/run-batch.js";
import { Gateway, type LocalStore } from "../rpc/gateway.js";
import type { Leadership } from "./leadership.js";

interface Parts extends BatcherDependencies {
  readonly cluster: Node;
  readonly router: RpcRouter;
  readonly executor: Submitter;
  readonly handlers: Handlers;
  readonly reads: Reads;
  readonly leadership: Leadership;
}

/** Serves the calls of clients and other members, and returns the caller for this node's own. */
export function serveCalls(
  { name }: StoreDefinition,
  options: CallerOptions,
  parts: Parts,
): Caller {
  const { cluster, executor, handlers, reads, leadership, clock } = parts;
  const runCommand = handlers.runCommand.bind(handlers);
  const local: LocalStore = {
    name,
    cluster,
    maxEntryBytes: options.maxEntryBytes ?? defaultMaxEntryBytes,
    execute: (batch) =>
      leadership.isExecuting
        ? executor.submit((tx) => runBatch(tx, batch, runCommand, clock))
        : Promise.reject(createNotLeaderError()),
    async prepareQueries(consistency, timeoutMs) {
      await reads.barrier({ consistency, timeoutMs });
      return (query, input) => reads.read((tx) => handlers.runQuery(tx, query, input));
    },
  };
  const gateway = new Gateway(local, parts.router);
  return new Caller((request, timeoutMs) => gateway.send(request, timeoutMs), options, parts);
}
