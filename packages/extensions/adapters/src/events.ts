import { type Topic, topic } from "@octopii/coordination";
import type { AdapterOptions } from "./types.js";

/**
 * A message of Socket.IO. Its JSON has `MARKER:INDEX` in place of each binary attachment.
 * `recipient` is the ID of the server that a response is for.
 */
export type Envelope = readonly [
  namespace: string,
  recipient: string | null,
  json: string,
  marker?: string,
  attachments?: readonly Uint8Array[],
];

/** One message of the topic: the envelopes that one server sent together. */
export type Batch = readonly [id: string, envelopes: readonly Envelope[]];

export const defineEvents = ({
  maxEventAgeMs: maxAgeMs = 300_000,
  maxEventBytes: maxBytes = 64 * 1024 * 1024,
}: AdapterOptions): Topic<Batch> => topic("adapterEvents", { maxAgeMs, maxBytes });

/** The topic with the default retention. Its methods also call a store that has another one. */
export const events: Topic<Batch> = defineEvents({});
