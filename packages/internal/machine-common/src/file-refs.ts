// The rule for references to uploads, which state machines and HTTP responses share: their form,
// the search for them, and when a command must not store one.

/** No character of a reference is escaped in a URL, JSON or HTML, so none of them hides one. */
export const fileRefPrefix = "octopii-file-";
const refLength = fileRefPrefix.length + 64;
const refPattern = /octopii-file-[\da-f]{64}/g;
/** A search of bytes stops at each occurrence of its first byte, and "-" is rarer than "o". */
const refInfix = /* @__PURE__ */ new TextEncoder().encode("-file-");

/**
 * Returns the references in a text or in bytes, or null. It finds them in every encoding that
 * leaves ASCII as it is, such as UTF-8, CBOR, Protocol Buffers or a Yjs update.
 */
export function findFileRefs(content: string | Uint8Array): string[] | null {
  if (content.length < refLength) return null;
  if (typeof content === "string") return content.match(refPattern);
  // Most bytes have no reference, and this search does not copy them.
  if (!Buffer.prototype.includes.call(content, refInfix)) return null;
  return Buffer.prototype.toString.call(content, "latin1").match(refPattern);
}

/** Whether a value is one reference, and nothing else. */
export const hasFileRefForm = (value: unknown): boolean =>
  typeof value === "string" && value.length === refLength && findFileRefs(value) !== null;

/** Cuts each reference in a message, so that storing the message neither keeps nor needs a file. */
export const shortenFileRefs = (text: string): string =>
  text.replace(refPattern, (ref) => `${ref.slice(0, fileRefPrefix.length + 12)}...`);

/** As long as an idempotency key lives, so that a draft or a retry keeps its files. */
export const defaultGraceMs = 86_400_000;

/** The error is logged as the command's result, so its size needs a limit. */
const maxReportedRefs = 10;

/** Fails a command, and leaves its idempotency key unused, so that a retry can upload again. */
export class MissingUploadError extends Error {
  readonly code = "OCTOPII_CORE_FILE_NOT_FOUND";
  /** Only these have the whole references, so that a command can store the message. */
  readonly details: { readonly refs: readonly string[] };

  constructor(refs: readonly string[]) {
    super(
      `The command changed nothing, because the upload ${shortenFileRefs(refs[0] as string)} has expired, or was never made in this cluster. Upload the file again. If the command stores other people's text or documents, declare it with allowMissingFiles: true.`,
    );
    this.details = { refs: refs.slice(0, maxReportedRefs) };
  }
}

/** What a machine knows about the references that a command stores. */
interface UploadCheck {
  /** The command's declaration. */
  readonly allowMissingFiles: boolean;
  /** Whether the reference has a file whose delete has not been proposed. */
  isUsable(ref: string): boolean;
  /** Returns those of `refs` that the state lacks. It gets only references without a file. */
  omitStored(refs: readonly string[]): readonly string[];
}

/**
 * Refuses a command that adds a reference without a file. One that the state already contains is
 * accepted, because a record whose file was lost must remain editable.
 * @throws {MissingUploadError}
 */
export function expectUploads(refs: Iterable<string>, check: UploadCheck): void {
  if (check.allowMissingFiles) return;
  const missing = [...new Set(refs)].filter((ref) => !check.isUsable(ref));
  const added = missing.length === 0 ? missing : check.omitStored(missing);
  if (added.length > 0) throw new MissingUploadError(added);
}
