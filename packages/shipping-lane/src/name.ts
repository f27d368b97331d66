import { quoteStart } from "@octopii/common";
import { LaneError } from "./errors.ts";
import { maxMetadataBytes, maxMetadataFields, maxNameBytes } from "./protocol/frame-format.ts";

/** The file name prefix of partial files. Transfer names must not start with it. */
export const temporaryPrefix = ".octopii-lane-";

/**
 * Control characters, line breaks, lone surrogates, the byte order mark, and the bidirectional
 * embeddings, overrides and isolates, which can disguise a name by reordering it.
 */
const controlCharacters =
  /[\p{Cc}\p{Zl}\p{Zp}\p{Cs}\u202a-\u202e\u2066-\u206f\ufeff\ufff9-\ufffb]/u;
/** Invisible characters that some scripts and emoji need, such as joiners and direction marks. */
const formatCharacters = /\p{Cf}/gu;
/**
 * Format characters with no use in ASCII text: all but soft hyphen, ZWNJ and left-to-right mark.
 */
const hiddenInAscii = /(?![\u00ad\u200c\u200e])\p{Cf}/u;
/** Characters and device names that Windows does not allow in file names. */
const invalidOnWindows =
  /[<>:"|?*]|[. ]$|^(?:con|conin\$|conout\$|prn|aux|nul|(?:com|lpt)[\d¹²³]) *(?:\.|$)/i;

/**
 * Returns the reason why a transfer name is invalid, or null if it is valid. A valid name is a
 * single path component, so joining it to a directory cannot escape that directory.
 * @param isWindows - Whether to apply the Windows file name rules too.
 */
export function findNameProblem(name: unknown, isWindows: boolean): string | null {
  if (typeof name !== "string") return "it is not a string";
  if (name === "") return "it is empty";
  if (Buffer.byteLength(name) > maxNameBytes) return `it is longer than ${maxNameBytes} bytes`;
  if (/[/\\]/.test(name)) return "it contains a path separator";
  // Some file systems, such as HFS+, ignore format characters and case when they compare names.
  const visible = name.replace(formatCharacters, "");
  if (visible === "." || visible === "..") return "it refers to a directory";
  const isHiding = /^\p{ASCII}*$/u.test(visible) && hiddenInAscii.test(name);
  if (visible === "" || isHiding || controlCharacters.test(name))
    return "it contains control or invisible characters";
  if (visible.toLowerCase().startsWith(temporaryPrefix))
    return `the prefix ${temporaryPrefix} is reserved for partial files`;
  if (isWindows && invalidOnWindows.test(name)) return "it is not a valid Windows file name";
  return null;
}

/**
 * Like {@link findNameProblem}, for a name inside a directory. Real trees contain names such as
 * macOS's `Icon\r` and systemd's `a\x2db.slice`, so this rejects only names that are unsafe to
 * store. The file system limits the length.
 */
export function findEntryNameProblem(name: string, isWindows: boolean): string | null {
  const visible = name.replace(formatCharacters, "");
  if (["", ".", ".."].includes(visible)) return "it refers to a directory";
  if (name.includes("\0") || /\p{Cs}/u.test(name)) return "it contains an invalid character";
  if (visible.toLowerCase().startsWith(temporaryPrefix))
    return `the prefix ${temporaryPrefix} is reserved for partial files`;
  if (isWindows && (invalidOnWindows.test(name) || /[\\\p{Cc}]/u.test(name)))
    return "it is not a valid Windows file name";
  return null;
}

/**
 * Returns whether a link at the relative `path` resolves within its tree.
 *
 * A `..` after a name cannot be judged from the text: if `a` is a link to `.`, then `a/..` leaves
 * the tree. Every `..` must therefore come first, where it climbs the link's parents, which are
 * real directories. The names after them lead down, or through links that passed this check.
 */
export function isSafeLink(path: string, target: string, isWindows: boolean): boolean {
  if (target === "" || target.startsWith("/")) return false;
  // Bytes that are not UTF-8 are read as U+FFFD, so the link would get another target.
  if (target.includes("\ufffd")) return false;
  const names = target.split("/").filter((name) => name !== "" && name !== ".");
  let levels = 0;
  while (names[levels] === "..") levels += 1;
  if (levels >= path.split("/").length) return false;
  return names.slice(levels).every((name) => findEntryNameProblem(name, isWindows) === null);
}

/** Returns a key that is equal for names that a file system may treat as the same. */
export const foldName = (name: string): string =>
  name.replace(formatCharacters, "").normalize("NFKD").toLowerCase().toUpperCase().normalize();

/**
 * Returns `name`.
 * @throws {LaneError} `NAME_INVALID` if it is invalid.
 */
export function checkName(name: string): string {
  // The peer's platform is unknown here. A peer on Windows applies those rules itself.
  const problem = findNameProblem(name, false);
  if (problem === null) return name;
  const message = `Invalid transfer name ${quoteStart(name)}: ${problem}. Choose another name.`;
  const details = { name: name.slice(0, maxNameBytes) };
  throw new LaneError("OCTOPII_LANE_NAME_INVALID", message, { details });
}

/** @throws {LaneError} `NAME_INVALID` if a value is not a string or a limit is exceeded. */
export function checkMetadata(metadata: Readonly<Record<string, string>>): void {
  const fields = Object.entries(metadata);
  let bytes = 0;
  for (const [key, value] of fields) {
    if (typeof value !== "string")
      throw new LaneError(
        "OCTOPII_LANE_NAME_INVALID",
        `Metadata values must be strings, but ${quoteStart(key)} is of type ${typeof value}.`,
      );
    // The key and the value each have a 2-byte length prefix.
    bytes += 4 + Buffer.byteLength(key) + Buffer.byteLength(value);
  }
  if (fields.length <= maxMetadataFields && bytes <= maxMetadataBytes) return;
  const message = `Metadata is too large: ${fields.length} fields and ${bytes} bytes, but the limits are ${maxMetadataFields} fields and ${maxMetadataBytes} bytes.`;
  throw new LaneError("OCTOPII_LANE_NAME_INVALID", message);
}

/** Whether this process runs on Windows. */
// oxlint-disable-next-line no-restricted-globals -- The platform never changes.
export const runsOnWindows: boolean = process.platform === "win32";
