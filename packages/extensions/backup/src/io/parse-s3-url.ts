import { configurationError } from "@octopii/core/internal";

export interface S3Location {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  /** Whether a request names the bucket in its path, as opposed to its host name. */
  readonly forcePathStyle: boolean | undefined;
}

/** Matches `KEY@` or `KEY:SECRET@` before the bucket. A secret may contain a slash. */
const credentials = /(?<=^s3:\/\/)[^/?:@]*(:.*)?@/s;

/** Removes the parts of a URL that might hold a secret. */
export const describeS3Url = (text: string): string =>
  text.replace(credentials, "").replace(/\?.*/s, "");

/**
 * The messages do not quote the URL, because a mistaken one may contain a secret.
 * @throws {CoreError} `CONFIGURATION_INVALID`.
 */
export function parseS3Url(text: string): S3Location {
  const fail = (problem: string): never => {
    throw configurationError([`the S3 URL of the backup ${problem}`]);
  };
  const [, bucket, path = "", query] = /^s3:\/\/([\w.-]+)(\/[^?]*)?(\?.*)?$/.exec(text) ?? [];
  if (credentials.test(text) || query?.includes("@"))
    fail("must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  if (bucket === undefined) return fail("must look like s3://bucket/prefix");
  // Pruning and paging rely on sorted listings. The second suffix is that of an access point.
  if (/--xa?-s3$/.test(bucket))
    fail("names a directory bucket, whose listings are not sorted. Use a general purpose bucket");
  const parameters = Object.fromEntries(new URLSearchParams(query));
  const { endpoint, region, forcePathStyle, ...others } = parameters;
  for (const name of Object.keys(others))
    fail(`has the parameter ${name}, but only endpoint, region and forcePathStyle are supported`);
  if (endpoint !== undefined && !(/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)))
    fail("needs an endpoint such as https://host:9000");
  if (region === "") fail("has an empty region");
  if (![undefined, "true", "false"].includes(forcePathStyle))
    fail("needs true or false for forcePathStyle");
  const folders = path.split("/").filter((folder) => folder !== "");
  return {
    bucket,
    prefix: folders.map((folder) => `${folder}/`).join(""),
    endpoint,
    region,
    forcePathStyle: forcePathStyle === undefined ? undefined : forcePathStyle === "true",
  };
}
