import { defaultMaxEntryBytes } from "@octopii/common";
import type { Node } from "@octopii/core";
import type { RpcRouter } from "@octopii/rpc";
import type { BatcherDependencies } from "../client/batcher.js";
import { Caller, type CallerOptions } from "../client/caller.js";
import type { StoreDefinition } from "../definition/definition.js";
import { createNotLeaderError } from "../executor/executor.js";
import type { Handlers } from "../executor/handlers.js";
import type { Reads } from "../executor/reads.js";
import type { Submitter } from "../executor/transaction.js";
import type { WatchSource } from "../feed/watch.js";
import { runBatch } from "../requests/run-batch.js";
import { Gateway, type LocalStore } from "../rpc/gateway.js";
import { serveFeed } from "../rpc/serve-feed.js";
import type { SchemaMigrator } from "../schema/schema-migrator.js";
import type { Leadership } from "./leadership.js";
import type { StoreMetrics } from "./store-metrics.js";

interface Parts extends BatcherDependencies {
  readonly cluster: Node;
  readonly router: RpcRouter;
  readonly executor: Submitter;
  readonly handlers: Handlers;
  readonly reads: Reads;
  readonly leadership: Leadership;
  readonly schema: SchemaMigrator;
  readonly feed: WatchSource;
  readonly metrics: StoreMetrics;
}

/** Serves the calls of clients and other members, and returns the caller for this node's own. */
export function serveCalls(
  { name }: StoreDefinition,
  options: CallerOptions,
  parts: Parts,
): Caller {
  const { cluster, executor, handlers, reads, leadership, schema, clock } = parts;
  const runCommand = handlers.runCommand.bind(handlers);
  const local: LocalStore = {
    name,
    cluster,
    maxEntryBytes: options.maxEntryBytes ?? defaultMaxEntryBytes,
    isExecuting: () => leadership.isExecuting,
    waitUntilExecuting: (timeoutMs) => leadership.waitUntilExecuting(timeoutMs),
    execute: (batch) =>
      leadership.isExecuting
        ? parts.metrics.measure(executor.submit((tx) => runBatch(tx, batch, runCommand, clock)))
        : Promise.reject(schema.explain() ?? createNotLeaderError()),
    barrier: (consistency, timeoutMs) => reads.barrier({ consistency, timeoutMs, retry: false }),
    getQueryRunner() {
      if (schema.isMatching)
        return (query, input) => reads.read((tx) => handlers.runQuery(tx, query, input));
      if (cluster.isLeader) throw schema.explain() ?? createNotLeaderError();
      return null;
    },
  };
  const gateway = new Gateway(local, parts.router);
  serveFeed(parts.router, parts.feed, local);
  return new Caller((request, timeoutMs) => gateway.send(request, timeoutMs), options, parts);
}
