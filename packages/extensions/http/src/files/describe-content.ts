import { MIMEType } from "node:util";
import { create as formatDisposition } from "content-disposition";

const defaultType = "application/octet-stream";

/**
 * The types in which a browser runs no script with the site's origin. Every other type gets a
 * sandbox, because browsers render more than HTML and SVG as documents, such as any XML. These get
 * none, because a sandbox can disable a browser's own viewer for a video or a PDF.
 */
const passiveTypes =
  /^(?:(?:image|audio|video|font)\/[\w.-]+|text\/plain|application\/(?:json|pdf|octet-stream))$/;

/** Returns the headers that set how a browser treats a file. Both inputs may be an uploader's. */
export function describeContent(
  type: string | null | undefined,
  fileName: string | null | undefined,
): Record<string, string> {
  const mediaType = parseType(type ?? defaultType);
  return {
    // The header has the parsed type, so a browser cannot find another one in it than we did.
    "content-type": String(mediaType),
    ...(!passiveTypes.test(mediaType.essence) && { "content-security-policy": "sandbox" }),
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
