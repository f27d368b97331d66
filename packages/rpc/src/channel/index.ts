/**
 * A client for several equivalent servers, with reconnection, failover and a retry policy.
 * `connect` is built on it.
 *
 * @packageDocumentation
 */

export type { RpcStats } from "../stats.js";
export { createChannel } from "./channel.js";
export type { ChannelPolicy, FailedAttempt, Failure } from "./policy.js";
export type { Channel, ChannelCallOptions } from "./types.js";
