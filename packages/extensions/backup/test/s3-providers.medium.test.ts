import { createHash } from "node:crypto";
import dns from "node:dns";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { listBackups } from "../src/index.ts";
import { describeDestination, openDestination } from "../src/open-destination.ts";

type Refusal = [status: number, code: string, headers?: Record<string, string>];
let configFile: string;

// The SDK must find nothing but dummy credentials, and contact nothing but the local server.
beforeEach(() => {
  const directory = mkdtempSync(join(tmpdir(), "octopii-s3-"));
  configFile = join(directory, "config");
  for (const name of Object.keys(process.env))
    if (name.startsWith("AWS_")) vi.stubEnv(name, undefined);
  vi.stubEnv("AWS_ACCESS_KEY_ID", "dummy");
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", "dummy");
  vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
  vi.stubEnv("AWS_CONFIG_FILE", configFile);
  vi.stubEnv("AWS_SHARED_CREDENTIALS_FILE", join(directory, "none"));
  return () => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
    rmSync(directory, { recursive: true });
  };
});

const getRegion = ({ headers }: http.IncomingMessage) => headers.authorization?.split("/")[2];

/** Serves a bucket whose listings are empty. `refuse` also gets the object's ETag, unquoted. */
async function serve(
  refuse: (request: http.IncomingMessage, tag?: string) => Refusal | false = () => false,
) {
  const objects = new Map<string, { body: Buffer; tag: string }>();
  const requests: http.IncomingMessage[] = [];
  const respond = async (request: http.IncomingMessage, response: http.ServerResponse) => {
    const body = Buffer.concat(await request.toArray());
    const [path = "", query = ""] = (request.url as string).split("?");
    const fail = (...[status, code, headers]: Refusal) =>
      response.writeHead(status, headers).end(`<Error><Code>${code}</Code></Error>`);
    requests.push(request);
    const refusal = refuse(request, objects.get(path)?.tag);
    if (refusal) return fail(...refusal);
    if (path === "/credentials") {
      const expiration = new Date(Date.now() + 3_600_000).toISOString();
      return response.end(
        `{"AccessKeyId":"dummy","SecretAccessKey":"dummy","Token":"dummy","Expiration":"${expiration}"}`,
      );
    }
    if (query.includes("list-type")) return response.end("<ListBucketResult></ListBucketResult>");
    if (request.method === "PUT")
      objects.set(path, { body, tag: createHash("md5").update(body).digest("hex") });
    const object = objects.get(path);
    if (object === undefined) return fail(404, "NoSuchKey");
    response.writeHead(200, { etag: `"${object.tag}"` });
    return response.end(request.method === "GET" ? object.body : undefined);
  };
  const server = http.createServer((request, response) => void respond(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  const { port } = server.address() as AddressInfo;
  const endpoint = `http://127.0.0.1:${port}`;
  const destination = `s3://bucket/shop?endpoint=${endpoint}`;
  const open = () => openDestination({ destination }, {});
  return { port, endpoint, destination, requests, open };
}

/** Serves conditional writes, and accepts If-Match only in the form that `format` returns. */
const serveConditions = (format: (tag?: string) => string | undefined) =>
  serve(({ headers }, tag) => {
    const isChanged = "if-match" in headers && headers["if-match"] !== format(tag);
    const isTaken = "if-none-match" in headers && tag !== undefined;
    return (isChanged || isTaken) && [412, "PreconditionFailed"];
  });

it("replaces the head on a server that compares ETags without quotes", async () => {
  const { open, requests } = await serveConditions((tag) => tag);
  const destination = await open();
  const first = await destination.putHead(Buffer.of(1), null);
  const second = await destination.putHead(Buffer.of(2), first);
  expect(await destination.putHead(Buffer.of(3), first)).toBeNull();
  requests.length = 0;
  expect(await destination.putHead(Buffer.of(4), second)).not.toBeNull();
  expect(requests.map(({ method }) => method)).toEqual(["GET", "PUT"]);
});

it("reports a server that refuses its own ETag", async () => {
  const destination = await (await serveConditions(() => undefined)).open();
  const version = await destination.putHead(Buffer.of(1), null);
  await expect(destination.putHead(Buffer.of(2), version)).rejects.toThrow("refuses its own ETag");
});

it("reports a server without conditional writes", async () => {
  const { open } = await serve(({ method }) => method === "PUT" && [501, "NotImplemented"]);
  await expect((await open()).putHead(Buffer.of(1), null)).rejects.toThrow("conditional writes");
});

it("repeats concurrent uploads in the bucket's region", async () => {
  const redirect: Refusal = [301, "PermanentRedirect", { "x-amz-bucket-region": "eu-west-1" }];
  const { open } = await serve((request) => getRegion(request) !== "eu-west-1" && redirect);
  const destination = await open();
  const bytes = new Uint8Array(3 << 20).fill(7);
  await Promise.all(["a", "b"].map((name) => destination.put(name, bytes)));
  expect(Buffer.compare((await destination.get("b")) as Uint8Array, bytes)).toBe(0);
});

it.for([
  [{}, "eu-west-1"],
  [{ AWS_PROFILE: "backup" }, "eu-north-1"],
  [{ AWS_REGION: "ca-west-1" }, "ca-west-1"],
  [{ AWS_PROFILE: "plain" }, "us-east-1"],
] as const)("signs with %j for %s", async ([variables, region]) => {
  const keys = "aws_access_key_id = dummy\r\naws_secret_access_key = dummy\r\n";
  writeFileSync(
    configFile,
    `[profile plain]\r\n${keys}[default]\r\nregion = eu-west-1 # Ireland\r\n[profile backup]\r\n${keys}region=eu-north-1\r\n`,
  );
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const { destination, requests } = await serve();
  await listBackups({ destination });
  expect(new Set(requests.map(getRegion))).toEqual(new Set([region]));
});

it("starts in us-east-1 if the SDK finds no region", async () => {
  const { endpoint, requests } = await serve();
  writeFileSync(configFile, `[default]\nendpoint_url = ${endpoint}\n`);
  await listBackups({ destination: "s3://bucket?forcePathStyle=true" });
  expect(new Set(requests.map(getRegion))).toEqual(new Set(["us-east-1"]));
});

it("puts the bucket in the host name on request", async () => {
  const { port, requests } = await serve();
  const { lookup } = dns;
  vi.spyOn(dns, "lookup").mockImplementation((_, ...rest) => lookup("127.0.0.1", ...rest));
  const destination = `s3://bucket?endpoint=http://localhost:${port}&forcePathStyle=false`;
  await listBackups({ destination });
  expect(requests[0]?.headers.host).toBe(`bucket.localhost:${port}`);
});

it("shares the connections of the global agent, which knows the proxy", async () => {
  const { destination, requests } = await serve();
  const connect = vi.spyOn(http.globalAgent, "createConnection");
  for (let call = 0; call < 10; call++) await listBackups({ destination });
  expect(connect).toHaveBeenCalledOnce();
  expect(new Set(requests.map(({ socket }) => socket)).size).toBe(1);
});

it("repeats a request on a closed connection without reporting a failure", async () => {
  let count = 0;
  const { destination } = await serve(({ socket }) => {
    if (++count === 2) socket.destroy();
    return false;
  });
  const onRetry = vi.fn();
  const opened = await openDestination({ destination }, { onRetry });
  await opened.put("a", Buffer.of(1));
  expect(await opened.get("a")).toEqual(Uint8Array.of(1));
  expect(count).toBe(3);
  expect(onRetry).not.toHaveBeenCalled();
});

it("retries an outage of the credentials, but fails at once without any", async () => {
  let refusals = 0;
  const { endpoint, destination } = await serve(
    // One attempt of the SDK sends up to five requests.
    ({ url }) => url === "/credentials" && ++refusals <= 5 && [500, "InternalError"],
  );
  for (const name of ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]) vi.stubEnv(name, undefined);
  const onRetry = vi.fn();
  const dependencies = { onRetry };
  const read = async () => (await openDestination({ destination }, dependencies)).getHead();
  await expect(read()).rejects.toThrow("CredentialsProviderError");
  expect(onRetry).not.toHaveBeenCalled();
  vi.stubEnv("AWS_CONTAINER_CREDENTIALS_FULL_URI", `${endpoint}/credentials`);
  expect(await read()).toBeNull();
  expect(onRetry).toHaveBeenCalled();
});

it("accepts an at sign in the prefix, and hides only credentials", async () => {
  const { endpoint, requests } = await serve();
  const destination = `s3://bucket/a:b@production?endpoint=${endpoint}`;
  await listBackups({ destination });
  expect(requests[0]?.url).toContain("/bucket/a%3Ab%40production/head");
  expect(describeDestination({ destination })).toBe("s3://bucket/a:b@production");
  expect(describeDestination({ destination: "s3://key:se/c?r@t@bucket/a" })).toBe("s3://bucket/a");
});

it("names the HTTP status of a response that is no S3 error", async () => {
  const { destination } = await serve(() => [403, "Unknown"]);
  await expect(listBackups({ destination })).rejects.toThrow("HTTP status 403");
});

it("uses the proxy of the process", async () => {
  const bucket = await serve();
  const proxy = await serve();
  /** Returns whether the bucket and the proxy received a request. */
  const copy = async (): Promise<boolean[]> => {
    const destination = await bucket.open();
    const bytes = Buffer.alloc(3_000_000, "order");
    await destination.put("part", bytes);
    expect(bytes.equals((await destination.get("part")) as Uint8Array)).toBe(true);
    return [bucket, proxy].map(({ requests }) => requests.splice(0).length > 0);
  };
  // `NODE_USE_ENV_PROXY` has the same effect, but Node.js reads it only when it starts.
  const restore = http.setGlobalProxyFromEnv({ http_proxy: proxy.endpoint });
  onTestFinished(restore);
  expect(await copy()).toEqual([false, true]);
  http.setGlobalProxyFromEnv({ http_proxy: proxy.endpoint, no_proxy: "127.0.0.1" });
  expect(await copy()).toEqual([true, false]);
  restore();
  expect(await copy()).toEqual([true, false]);
});
