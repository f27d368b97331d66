/**
 * The protocol name of transfer streams, including the format version. Each transfer uses one
 * bidirectional stream, opened by the sender. A frame is a u32 length (not counting itself), a kind
 * byte and a body. Integers are little-endian. See packages/shipping-lane/FORMAT.md.
 */
export const laneProtocol = "octopii/shipping-lane/1";
/** The protocol name of a stream that the receiver opens, with a `request` frame. */
export const fetchProtocol = "octopii/shipping-lane-fetch/1";

/** The frame kinds. `OutgoingProtocol` and `IncomingProtocol` enforce their direction and order. */
export const frameKinds = {
  offer: 1,
  accept: 2,
  chunk: 3,
  ack: 4,
  end: 5,
  done: 6,
  abort: 7,
  have: 8,
  copy: 9,
  receipt: 10,
  need: 11,
  request: 12,
} as const;

/**
 * The largest chunk size that an offer may declare. Longer frames are rejected before any
 * allocation.
 */
export const maxChunkBytes = 4_194_304;
/** The size of a chunk's header: kind, flags, offset and checksum. */
export const chunkHeaderBytes = 14;
/** The largest `offer` frame. It fits a 255-byte name and 16 KiB of metadata. */
export const maxOfferBytes = 32_768;
/** The largest frame that a receiver may send. */
export const maxResponseBytes = 4_096;
/** The limit on the encoded metadata of a transfer. */
export const maxMetadataBytes = 16_384;
export const maxMetadataFields = 64;
/** The file name limit of common file systems. */
export const maxNameBytes = 255;

export const idBytes = 16;
/** The start of the ID that all batches of a directory share. */
export const listingIdBytes = 8;
export const digestBytes = 32;

/** The hash number of SHA-256, the only hash in this version. */
export const hashSha256 = 1;

/**
 * The feature bit for resumption: the sender understands `have` and responds with `copy`. A
 * receiver rejects offers with unknown bits.
 */
export const featureResume = 1;
/** The feature bit of an offer for a batch of a directory's entries. */
export const featureBatch = 2;
/** The limit on the content of a batch of several entries, which both sides hold in memory. */
export const maxBatchBytes = 524_288;
/**
 * The limit on `have` frames awaiting a response. With chunks of 256 KiB, 16 MiB are compared
 * per round trip and the sender buffers 2 KiB of digests.
 */
export const maxOutstandingHaves = 64;
