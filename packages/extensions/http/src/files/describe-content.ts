import { MIMEType } from "node:util";
import { create as formatDisposition } from "content-disposition";

const defaultType = "application/octet-stream";

/**
 * The types in which a browser runs no script with the site's origin. Browsers render more than
 * HTML and SVG as documents, such as any XML, so every other type counts as active. These get no
 * sandbox, because that can disable a browser's own viewer for a video or a PDF.
 */
const passiveTypes =
  /^(?:(?:image|audio|video|font)\/[\w.-]+|text\/plain|application\/(?:json|pdf|octet-stream))$/;

/** The headers that set how a browser treats a file. */
export interface ContentHeaders {
  readonly "content-type": string;
  readonly "content-disposition"?: string;
  readonly "content-security-policy"?: string;
}

/** Both inputs may be an uploader's. */
export function describeContent(
  type: string | null | undefined,
  fileName: string | null | undefined,
): ContentHeaders {
  const mediaType = parseType(type ?? defaultType);
  // The type of a browser's `File` has no charset, and a browser would assume a legacy one.
  if (mediaType.type === "text" && !mediaType.params.has("charset"))
    mediaType.params.set("charset", "utf-8");
  return {
    // The header has the parsed type, so a browser cannot find another one in it than we did.
    "content-type": String(mediaType),
    // A middleware can replace the sandbox with the site's own policy, so an active type is also an
    // attachment. That affects only navigation: an SVG still shows in `<img>`.
    ...(!passiveTypes.test(mediaType.essence) && {
      "content-disposition": "attachment",
      "content-security-policy": "sandbox",
    }),
    ...(fileName && { "content-disposition": formatDisposition(fileName.toWellFormed()) }),
  };
}

function parseType(type: string): MIMEType {
  try {
    return new MIMEType(type);
  } catch {
    return new MIMEType(defaultType);
  }
}
