import { hash } from "node:crypto";
import type { FileInfo } from "@octopii/core";
import { parse as parseRanges } from "range-parser";
import type { ContentHeaders } from "./describe-content.ts";

/** Returns the value of a request's header, whose name is in lowercase. */
export type ReadHeader = (name: string) => string | undefined;

/** The offsets of a first and a last byte. */
export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

/** The status of a download, and its bytes if those are not the whole file. */
export type ResponsePlan =
  | { readonly status: 200 | 304 | 412 | 416; readonly range?: undefined }
  | { readonly status: 206; readonly range: ByteRange };

/**
 * Returns the strong entity tag of a file. A 304 does not update the type in a browser's cache, so
 * the tag also changes with the headers that describe the content (RFC 9110, section 8.8.1).
 */
export function formatEntityTag(file: FileInfo, content: ContentHeaders): string {
  return `"${file.checksum}-${hash("sha256", JSON.stringify(content), "hex").slice(0, 16)}"`;
}

const planHeaders = [
  "if-match",
  "if-unmodified-since",
  "if-none-match",
  "if-modified-since",
  "range",
];

/** Whether {@link planResponse} returns 200 for every version of the file. */
export const wantsWholeFile = (readHeader: ReadHeader): boolean =>
  planHeaders.every((name) => readHeader(name) === undefined);

/**
 * Evaluates a request's conditions and range, in the order of RFC 9110, section 13.2.2.
 * @param mayUseRange - If false, the `Range` header is ignored.
 */
export function planResponse(
  file: FileInfo,
  content: ContentHeaders,
  readHeader: ReadHeader,
  mayUseRange: boolean,
): ResponsePlan {
  const tag = formatEntityTag(file, content);
  const modifiedAt = Math.floor(file.createdAt / 1_000) * 1_000;

  const ifMatch = readHeader("if-match");
  const unmodifiedSince = parseDate(readHeader("if-unmodified-since"));
  if (ifMatch === undefined ? modifiedAt > unmodifiedSince : !includesTag(ifMatch, [tag]))
    return { status: 412 };

  // Each put takes its time from another clock, so a new version can seem older than the client's.
  // As in nginx, only an equal date therefore counts as unmodified.
  const ifNoneMatch = readHeader("if-none-match");
  const isCached =
    ifNoneMatch === undefined
      ? modifiedAt === parseDate(readHeader("if-modified-since"))
      : includesTag(ifNoneMatch, [tag, `W/${tag}`]);
  if (isCached) return { status: 304 };

  const range = readHeader("range");
  if (range === undefined || range === "bytes=" || !mayUseRange) return { status: 200 };
  // Two versions can be stored within one second, so a date does not prove that the client has the
  // start of this one. A client that resumes with only a date gets the whole file.
  const ifRange = readHeader("if-range");
  const hasOnlyDate = ifMatch === undefined && !Number.isNaN(unmodifiedSince);
  if (ifRange === undefined ? hasOnlyDate : ifRange !== tag) return { status: 200 };
  return planRange(range, file.size);
}

function planRange(header: string, size: number): ResponsePlan {
  const { type, ranges } = parseRanges(size, header);
  // `Content-Range` cannot describe an empty file, and some clients always send a range.
  if (type !== "bytes" || size === 0 || ranges.length > 1) return { status: 200 };
  const [range] = ranges;
  return range === undefined ? { status: 416 } : { status: 206, range };
}

/** Our tags contain no comma, so a split inside another server's tag cannot produce one of them. */
function includesTag(list: string, tags: readonly string[]): boolean {
  return list === "*" || list.split(",").some((member) => tags.includes(member.trim()));
}

/** Returns NaN, for which every comparison is false, unless the header has an HTTP date. */
function parseDate(header = ""): number {
  // `Date.parse` also accepts texts such as "1", and would read the asctime format as local time.
  const date = /^(\w{3,9},? [\w -]+ \d\d:\d\d:\d\d(?: \d{4})?)(?: GMT)?$/.exec(header)?.[1];
  // oxlint-disable-next-line no-restricted-globals -- Parses a date, and reads no clock.
  return date === undefined ? Number.NaN : Date.parse(`${date} GMT`);
}
