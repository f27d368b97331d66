/** The calls that clients make, and those that nodes make to each other. */
import { defineService, serverStream, unary } from "@octopii/rpc";
import { z } from "zod";

const name = z.string().regex(/^[\w-]{1,64}$/);
const text = z.string().min(1).max(65_536);
const position = z.object({ segment: z.int().min(0), index: z.int().min(0) });
const entry = z.object({ position, text });
const consumer = z.object({ partition: name, consumer: name });

/** Segments count from 0, and their entries from 1. Index 0 is the start of a segment. */
export type Position = z.infer<typeof position>;
export type Entry = z.infer<typeof entry>;
export type SegmentId = { partition: string; number: number };
/** One write-ahead log of one node. */
export type Disk = { node: number; logId: string };

/** For clients. Every node serves every partition. */
export const logService = defineService("log", {
  append: unary({ request: z.object({ partition: name, text }), response: position }),
  /** Streams the entries after the consumer's committed position, then new ones as they arrive. */
  read: serverStream({ request: consumer, response: entry, cancelOnClose: true }),
  commit: unary({ request: consumer.extend({ position }), idempotent: true }),
});

/** For members only. Each node serves the segments on its own disk. */
export const segmentService = defineService("segments", {
  open: unary<SegmentId>(),
  /** Returns the entry's index, or null if the segment accepts no more entries. */
  append: unary<{ id: SegmentId; text: string }, number | null>(),
  /** Ends without an error only at the segment's seal. */
  read: serverStream<{ id: SegmentId; logId: string; after: number }, Entry>({
    cancelOnClose: true,
  }),
});
