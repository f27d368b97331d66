import { createHmac } from "node:crypto";

/** No character of a reference is escaped in a URL, JSON or HTML, so none of them hides one. */
export const refPrefix = "octopii-file-";
/** The name of a put that is an upload. No file has it, and a node without uploads refuses it. */
export const uploadName = "";
const refLength = refPrefix.length + 64;
const refPattern = /octopii-file-[\da-f]{64}/g;

/**
 * Returns the name of an upload. A reference grants access to its file, and checksums are often
 * published, so only the holder of the cluster's key can compute one from the other.
 */
export const deriveFileRef = (key: string, checksum: string): string =>
  refPrefix + createHmac("sha256", key).update(checksum).digest("hex");

/** Returns the references in a text, or null. */
export const findFileRefs = (text: string): string[] | null =>
  text.length < refLength ? null : text.match(refPattern);

export const isFileRef = (text: string): boolean =>
  text.length === refLength && findFileRefs(text) !== null;
