import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { concatBytes, describeCause, isObject, noopLogger, objectOrEmpty } from "@octopii/common";
import { configurationError } from "@octopii/core/internal";
import { DestinationError, sliceWithProgress } from "../limit-operations.js";
import type { BackupDestination } from "../types.js";
import { reportMissingPackage } from "./missing-package.js";

const connectionTimeoutMs = 10_000;
/** The statuses that a retry does not change: a wrong region, key, policy, bucket or server. */
const lastingStatuses = [301, 401, 403, 404, 501];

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
    // Not every server supports these checksums. Uploads carry Content-MD5 instead.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    requestHandler: { connectionTimeout: connectionTimeoutMs },
    // The SDK cannot retry a streamed upload or a cut download, so `limitOperations` retries all.
    maxAttempts: 1,
    logger: noopLogger,
  });
  return { sdk, client };
}

const toOptions = (signal: AbortSignal | undefined) => (signal ? { abortSignal: signal } : {});

async function* listNames(
  { sdk, client }: Awaited<ReturnType<typeof createClient>>,
  { bucket, prefix }: ReturnType<typeof parseS3Url>,
  ...[folder, after, signal]: Parameters<BackupDestination["list"]>
): AsyncIterable<string> {
  const start = prefix + (folder && `${folder}/`);
  const request = { Bucket: bucket, Prefix: start, Delimiter: "/" };
  let position: object = after ? { StartAfter: start + after } : {};
  for (;;) {
    const page = await client
      .send(new sdk.ListObjectsV2Command({ ...request, ...position }), toOptions(signal))
      .catch(reportFailure("ListObjectsV2", folder));
    const keys = (page.Contents ?? []).map(({ Key: key }) => key);
    const folders = (folder ? [] : (page.CommonPrefixes ?? [])).map(({ Prefix: key }) => key);
    for (const key of [...keys, ...folders].sort())
      if (key !== undefined && key > start + (after ?? "")) yield key.slice(start.length);
    if (!page.NextContinuationToken) return;
    position = { ContinuationToken: page.NextContinuationToken };
  }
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
  function upload(name: string, bytes: Uint8Array, input: object, signal?: AbortSignal) {
    // A bucket with Object Lock refuses an upload without a checksum.
    const checksum = createHash("md5").update(bytes).digest("base64");
    const headers = { ContentLength: bytes.length, ContentMD5: checksum };
    const command = new sdk.PutObjectCommand({
      ...locate(name),
      ...headers,
      Body: bytes,
      ...input,
    });
    return client.send(command, toOptions(signal));
  }
  async function download(name: string, signal?: AbortSignal, onProgress?: () => void) {
    try {
      const response = await client.send(new sdk.GetObjectCommand(locate(name)), toOptions(signal));
      const chunks: Uint8Array[] = [];
      for await (const chunk of response.Body as Readable) {
        chunks.push(chunk);
        onProgress?.();
      }
      return { bytes: concatBytes(chunks), version: response.ETag as string };
    } catch (error) {
      // A missing bucket has the status 404 too, but must not look like a missing object.
      return error instanceof sdk.NoSuchKey ? null : reportFailure("GetObject", name)(error);
    }
  }
  return {
    async put(name, bytes, signal, onProgress) {
      const body = Readable.from(sliceWithProgress(bytes, onProgress), { objectMode: false });
      await upload(name, bytes, { Body: body }, signal).catch(reportFailure("PutObject", name));
    },
    get: async (...request) => (await download(...request))?.bytes ?? null,
    getHead: (signal) => download("head", signal),
    async putHead(bytes, version, signal) {
      // Some releases of MinIO ignore If-Match if the object does not exist. The write would then
      // recreate a deleted head instead of failing, so check that the head exists.
      if (version !== null && (await download("head", signal)) === null) return null;
      const condition = version === null ? { IfNoneMatch: "*" } : { IfMatch: version };
      try {
        return (await upload("head", bytes, condition, signal)).ETag as string;
      } catch (error) {
        const hasChanged =
          isObject(error) && (error.name === "PreconditionFailed" || error.name === "NoSuchKey");
        return hasChanged ? null : reportFailure("PutObject", "head")(error);
      }
    },
    list: (...request) => listNames({ sdk, client }, location, ...request),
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
    const { name: code, $metadata } = objectOrEmpty(cause);
    const { httpStatusCode: status, clockSkewCorrected } = objectOrEmpty($metadata);
    // The SDK corrects a wrong clock for the next request.
    const isLasting =
      code === "CredentialsProviderError" ||
      (typeof status === "number" && lastingStatuses.includes(status) && !clockSkewCorrected);
    const message = `S3 ${operation} of ${name} failed with ${code}: ${describeCause(cause)}`;
    throw new (isLasting ? DestinationError : Error)(message, { cause });
  };
