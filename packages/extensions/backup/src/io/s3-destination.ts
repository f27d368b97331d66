import { describeCause } from "@octopii/common";
import { configurationError } from "../options.js";
import type { BackupDestination } from "../types.js";
import { reportMissingPackage } from "./missing-package.js";

const connectionTimeoutMs = 10_000;
/** Ends a request on a silent connection. A slow transfer may take longer. */
const socketTimeoutMs = 30_000;

interface S3Location {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
}

/** The messages do not quote the URL, because a mistaken one may contain a secret. */
function parseS3Url(text: string): S3Location {
  const fail = (problem: string): never => {
    throw configurationError([`the S3 URL of the backup ${problem}`]);
  };
  if (text.includes("@"))
    fail("must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  const [, bucket, path = "", query] = /^s3:\/\/([\w.-]+)(\/[^?]*)?(\?.*)?$/.exec(text) ?? [];
  if (bucket === undefined) return fail("must look like s3://bucket/prefix");
  const { endpoint, region, ...others } = Object.fromEntries(new URLSearchParams(query));
  for (const name of Object.keys(others))
    fail(`has the parameter ${name}, but only endpoint and region are supported`);
  if (endpoint !== undefined && !(/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)))
    fail("needs an endpoint such as https://host:9000");
  if (region === "") fail("has an empty region");
  const folders = path.split("/").filter((folder) => folder !== "");
  return { bucket, prefix: folders.map((folder) => `${folder}/`).join(""), endpoint, region };
}

async function createClient({ endpoint, region }: S3Location) {
  // esbuild tolerates a missing package only if `.catch()` directly follows its import.
  const sdk = await import(/* webpackIgnore: true */ "@aws-sdk/client-s3").catch(
    reportMissingPackage("a backup in S3", "@aws-sdk/client-s3"),
  );
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION } = process.env;
  const hasEndpoint = Boolean(endpoint || AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL);
  const client = new sdk.S3Client({
    // Other servers rarely have a DNS name for each bucket, or a region of their own.
    ...(hasEndpoint && { forcePathStyle: true, region: AWS_REGION || "us-east-1" }),
    ...(endpoint !== undefined && { endpoint }),
    ...(region !== undefined && { region }),
    // Not every server supports these checksums. The signature already covers an upload's SHA-256.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    requestHandler: { connectionTimeout: connectionTimeoutMs, socketTimeout: socketTimeoutMs },
  });
  return { sdk, client };
}

/**
 * Opens `s3://bucket/prefix?endpoint=URL&region=NAME`, without sending a request.
 * @throws {CoreError} `CONFIGURATION_INVALID` if the URL is invalid or the SDK is not installed.
 */
export async function openS3Destination(url: string): Promise<BackupDestination> {
  const location = parseS3Url(url);
  const { bucket, prefix } = location;
  const { sdk, client } = await createClient(location);
  const locate = (name: string) => ({ Bucket: bucket, Key: prefix + name });
  const toOptions = (signal: AbortSignal | undefined) => (signal ? { abortSignal: signal } : {});
  return {
    async put(name, bytes, signal) {
      const command = new sdk.PutObjectCommand({ ...locate(name), Body: bytes });
      await client.send(command, toOptions(signal)).catch(reportFailure("PutObject", name));
    },
    async get(name, signal) {
      try {
        const command = new sdk.GetObjectCommand(locate(name));
        const { Body: body } = await client.send(command, toOptions(signal));
        return (await body?.transformToByteArray()) ?? new Uint8Array(0);
      } catch (error) {
        // A missing bucket has the status 404 too, but must not look like a missing object.
        return error instanceof sdk.NoSuchKey ? null : reportFailure("GetObject", name)(error);
      }
    },
    async *list(folder, after, signal) {
      const start = `${prefix}${folder}/`;
      const request = { Bucket: bucket, Prefix: start, Delimiter: "/" };
      let position: object = after ? { StartAfter: start + after } : {};
      for (;;) {
        const page = await client
          .send(new sdk.ListObjectsV2Command({ ...request, ...position }), toOptions(signal))
          .catch(reportFailure("ListObjectsV2", folder));
        for (const { Key: key = start } of page.Contents ?? [])
          if (key !== start) yield key.slice(start.length);
        if (!page.NextContinuationToken) return;
        position = { ContinuationToken: page.NextContinuationToken };
      }
    },
    async delete(name, signal) {
      const command = new sdk.DeleteObjectCommand(locate(name));
      await client.send(command, toOptions(signal)).catch(reportFailure("DeleteObject", name));
    },
  };
}

/**
 * Adds the operation and the error's name, because a message such as "Access Denied" lacks both.
 */
const reportFailure =
  (operation: string, name: string) =>
  (cause: unknown): never => {
    const reason = `${Object(cause).name}: ${describeCause(cause)}`;
    throw new Error(`S3 ${operation} of ${name} failed with ${reason}`, { cause });
  };
