/**
 * Identifies a node: a positive safe integer, unique within its cluster. Do not reuse the ID of a
 * removed node. Encoded on the wire and on disk as an unsigned little-endian 64-bit integer.
 */
export type NodeId = number;
