import { hash } from "node:crypto";
import { Readable } from "node:stream";
import { concatBytes, isObject } from "@octopii/common";
import { DestinationError, sliceWithProgress } from "../limit-operations.ts";
import type { BackupDestination } from "../types.ts";
import { parseS3Url, type S3Location } from "./parse-s3-url.ts";
import { createS3Client, type S3Connection } from "./s3-client.ts";

const toOptions = (signal: AbortSignal | undefined) => (signal ? { abortSignal: signal } : {});

async function* listNames(
  { sdk, client, reportFailure }: S3Connection,
  { bucket, prefix }: S3Location,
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
  const connection = await createS3Client(location);
  const { sdk, client, reportFailure } = connection;
  const locate = (name: string) => ({ Bucket: bucket, Key: prefix + name });
  function upload(name: string, bytes: Uint8Array, input: object, signal?: AbortSignal) {
    // A bucket with Object Lock refuses an upload without a checksum.
    const checksum = hash("md5", bytes, "base64");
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
  /** Resolves to the new ETag, or to null if the condition fails. */
  async function uploadHead(bytes: Uint8Array, condition: object, signal?: AbortSignal) {
    try {
      return (await upload("head", bytes, condition, signal)).ETag as string;
    } catch (error) {
      const hasChanged =
        isObject(error) && (error.name === "PreconditionFailed" || error.name === "NoSuchKey");
      return hasChanged ? null : reportFailure("PutObject", "head")(error);
    }
  }
  let needsBareEtag = false;
  return {
    async put(name, bytes, signal, onProgress) {
      const body = Readable.from(sliceWithProgress(bytes, onProgress), { objectMode: false });
      await upload(name, bytes, { Body: body }, signal).catch(reportFailure("PutObject", name));
    },
    get: async (...request) => (await download(...request))?.bytes ?? null,
    getHead: (signal) => download("head", signal),
    async putHead(bytes, version, signal) {
      if (version === null) return uploadHead(bytes, { IfNoneMatch: "*" }, signal);
      // Some releases of MinIO ignore If-Match if the object does not exist. The write would then
      // recreate a deleted head instead of failing, so check that the head exists.
      const current = await download("head", signal);
      if (current === null) return null;
      const replace = (isBare: boolean) =>
        uploadHead(bytes, { IfMatch: isBare ? version.replaceAll('"', "") : version }, signal);
      const written = await replace(needsBareEtag);
      if (written !== null || current.version !== version) return written;
      // The server has refused the ETag that it has just returned. Either another writer came in
      // between, or it compares ETags without their quotes, as older Ceph gateways do. The other
      // form is safe to try, because it is the same condition.
      const retried = await replace(!needsBareEtag);
      if (retried !== null) needsBareEtag = !needsBareEtag;
      else if ((await download("head", signal))?.version === version)
        throw new DestinationError(
          "it refuses its own ETag in If-Match, with and without quotes. Use storage that supports conditional writes",
        );
      return retried;
    },
    list: (...request) => listNames(connection, location, ...request),
    async delete(name, signal) {
      const command = new sdk.DeleteObjectCommand(locate(name));
      await client.send(command, toOptions(signal)).catch(reportFailure("DeleteObject", name));
    },
  };
}
