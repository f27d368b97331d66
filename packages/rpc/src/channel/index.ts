/**
 * A client for several equivalent servers, with reconnection, failover and a retry policy.
 * `connect` is built on it.
 *
 * @packageDocumentation
 */

export type { RpcStats } from "../stats.ts";
export { createChannel } from "./channel.ts";
export type { ChannelPolicy, FailedAttempt, Failure } from "./policy.ts";
export type { Channel, ChannelCallOptions } from "./types.ts";
