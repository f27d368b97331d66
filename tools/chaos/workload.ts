import type { ChaosCluster } from "./cluster.ts";

/** All clients call at the start of each period, so that calls overlap despite the low rate. */
export const periodMs = 200;

/**
 * The index of the last client, which keeps the default timeout and TTL. The others have short
 * ones, so that a brief fault ends a call or a lock. But if every node has turns of 500 ms, a write
 * takes 2.5 to 5 s, so progress is guaranteed only with the defaults.
 */
export const patientClient = 6;

/** The clients of a run, and their checkers. */
export interface Workload {
  /** What a run without a violation has shown. */
  readonly properties: string;
  start(): void;
  /** Returns a function that names a kind of client without progress since now, or returns null. */
  trackProgress(): () => string | null;
  /** Stops the calls, and checks the final state. */
  finish(): Promise<void>;
  describeCounts(): string;
  close(): Promise<void>;
}

/**
 * Returns the options of each client. One is pinned to each node, so that isolated and recovering
 * nodes keep receiving calls. Two more fail over between all nodes.
 */
export function listClientOptions({ nodes, certificates }: ChaosCluster) {
  const all = nodes.map(({ address }) => address);
  return [...all.map((address) => [address]), all, all].map((addresses, client) => ({
    addresses,
    certificates,
    ...(client !== patientClient && { requestTimeoutMs: 3_000 }),
  }));
}

export const hasFailed = (error: unknown): boolean =>
  (error as { outcome?: string }).outcome === "failed";
