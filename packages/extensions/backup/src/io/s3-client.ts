import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import type * as Sdk from "@aws-sdk/client-s3";
import { describeCause, noopLogger, objectOrEmpty } from "@octopii/common";
import { DestinationError } from "../limit-operations.ts";
import { reportMissingPackage } from "./missing-package.ts";
import type { S3Location } from "./parse-s3-url.ts";

const connectionTimeoutMs = 10_000;
/** The statuses that a retry does not change: a wrong endpoint, key, policy, bucket or server. */
const lastingStatuses = [301, 401, 403, 404, 501];

export interface S3Connection {
  readonly sdk: typeof Sdk;
  readonly client: Sdk.S3Client;
  /**
   * Returns the handler for a failed request. It throws a `DestinationError` unless a retry may
   * succeed, and adds the operation and the error's name, because "Access Denied" lacks both.
   */
  readonly reportFailure: (operation: string, name: string) => (cause: unknown) => never;
}

/** Loads the SDK and configures its client, without sending a request. */
export async function createS3Client(location: S3Location): Promise<S3Connection> {
  // esbuild tolerates a missing package only if `.catch()` directly follows its import.
  const sdk = await import(/* webpackIgnore: true */ "@aws-sdk/client-s3").catch(
    reportMissingPackage("a backup in S3", "@aws-sdk/client-s3"),
  );
  const { env } = process;
  const { endpoint } = location;
  const hasEndpoint = Boolean(endpoint || env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL);
  // The SDK's search ends at the instance metadata, which says nothing about another provider.
  const findRegion = async (): Promise<string | undefined> =>
    hasEndpoint
      ? env.AWS_REGION || readProfileRegion()
      : new sdk.S3Client().config.region().catch(() => undefined);
  let { region } = location;
  const client = new sdk.S3Client({
    ...(endpoint !== undefined && { endpoint }),
    async region() {
      region ??= (await findRegion()) ?? "us-east-1";
      return region;
    },
    // Other servers rarely have a DNS name for each bucket.
    forcePathStyle: location.forcePathStyle ?? hasEndpoint,
    // Not every server supports these checksums. Uploads carry Content-MD5 instead.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    // Unlike the SDK's own agents, these use the process's proxy and close idle connections.
    requestHandler: {
      connectionTimeout: connectionTimeoutMs,
      // An import of node:http would load undici into every process that loads this package.
      httpAgent: process.getBuiltinModule("node:http").globalAgent,
      httpsAgent: process.getBuiltinModule("node:https").globalAgent,
    },
    // The SDK cannot retry a streamed upload or a cut download, so `limitOperations` retries all.
    maxAttempts: 1,
    logger: noopLogger,
  });
  // The SDK has one error for missing credentials and for an outage of their source. It counts as
  // an outage if a variable names a source, or if a request has been signed before.
  let hasCredentials = Boolean(
    env.AWS_CONTAINER_CREDENTIALS_FULL_URI ||
      env.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI ||
      env.AWS_WEB_IDENTITY_TOKEN_FILE,
  );
  client.middlewareStack.add(
    (next) => (request) => {
      hasCredentials = true;
      return next(request);
    },
    { step: "deserialize" },
  );
  const reportFailure: S3Connection["reportFailure"] = (operation, name) => (cause) => {
    const { name: code, $metadata, $response } = objectOrEmpty(cause);
    const { httpStatusCode: status, clockSkewCorrected } = objectOrEmpty($metadata);
    // The SDK has only "Unknown: UnknownError" for a response without an S3 error in its body.
    const reason =
      code === "Unknown"
        ? `HTTP status ${status} and no S3 error, as when a proxy responds`
        : `${code}: ${describeCause(cause)}`;
    const message = `S3 ${operation} of ${name} failed with ${reason}`;
    const bucketRegion = objectOrEmpty(objectOrEmpty($response).headers)["x-amz-bucket-region"];
    if ((status === 301 || status === 400) && typeof bucketRegion === "string" && bucketRegion) {
      // The SDK's `followRegionRedirects` would resend a stream that it has already consumed.
      region = bucketRegion;
      throw new Error(`${message} (the bucket is in the region ${region})`, { cause });
    }
    if (status === 501 && operation === "PutObject" && name === "head")
      throw new DestinationError(
        `${message} (a backup needs conditional writes with If-Match and If-None-Match, which Backblaze B2 and Google Cloud Storage lack)`,
        { cause },
      );
    // The SDK corrects a wrong clock for the next request.
    const isLasting =
      (code === "CredentialsProviderError" && !hasCredentials) ||
      (typeof status === "number" && lastingStatuses.includes(status) && !clockSkewCorrected);
    throw new (isLasting ? DestinationError : Error)(message, { cause });
  };
  return { sdk, client, reportFailure };
}

/** Reads the region of the selected AWS profile. The SDK's client does not export its reader. */
async function readProfileRegion(): Promise<string | undefined> {
  const { AWS_PROFILE, AWS_SHARED_CREDENTIALS_FILE, AWS_CONFIG_FILE } = process.env;
  const files = { credentials: AWS_SHARED_CREDENTIALS_FILE, config: AWS_CONFIG_FILE };
  for (const [name, path] of Object.entries(files)) {
    // The SDK ignores an unreadable file too.
    const text = await readFile(path || join(homedir(), ".aws", name), "utf8").catch(() => "");
    for (const section of text.split(/^[ \t]*\[/m)) {
      const [, profile] = /^(?:profile\s+)?["']?([^\]"']+)["']?\]/.exec(section) ?? [];
      const [, region] = /^[ \t]*region[ \t]*=[ \t]*(\S+)/m.exec(section) ?? [];
      if (profile === (AWS_PROFILE || "default") && region !== undefined) return region;
    }
  }
  return undefined;
}
