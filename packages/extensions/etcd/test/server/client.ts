import { once } from "node:events";
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from "node:http2";
import type { Message, MessageName } from "../../src/server/messages.js";
import { decodeProtobuf, encodeProtobuf } from "../../src/server/protobuf.js";

export function addPrefix(bytes: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([prefix, bytes]);
}

export const encode = (type: MessageName, message: object): Buffer =>
  addPrefix(encodeProtobuf(type, message));

export interface Result {
  readonly code: number;
  readonly message: string;
  readonly responses: Message[];
}

/** Starts a gRPC call. `method` is like `KV/Put`. */
export function open(
  session: ClientHttp2Session,
  method: string,
  type: MessageName,
  metadata: object = {},
): { stream: ClientHttp2Stream; result: Promise<Result> } {
  const stream = session.request({
    ":method": "POST",
    ":path": `/etcdserverpb.${method}`,
    "content-type": "application/grpc",
    ...metadata,
  });
  const headers: IncomingHttpHeaders = {};
  const chunks: Buffer[] = [];
  for (const event of ["response", "trailers"])
    stream.on(event, (more) => Object.assign(headers, more));
  const result = once(
    stream.on("data", (chunk: Buffer) => chunks.push(chunk)),
    "end",
  ).then(() => {
    stream.close();
    const responses: Message[] = [];
    for (let rest = Buffer.concat(chunks); rest.length > 0; ) {
      const end = 5 + rest.readUInt32BE(1);
      responses.push(decodeProtobuf(type, rest.subarray(5, end)));
      rest = rest.subarray(end);
    }
    const message = decodeURIComponent(String(headers["grpc-message"] ?? ""));
    return { code: Number(headers["grpc-status"]), message, responses };
  });
  return { stream, result };
}

export function call(
  session: ClientHttp2Session,
  method: string,
  request: Uint8Array,
  type: MessageName = "HeaderResponse",
  metadata: object = {},
): Promise<Result> {
  const { stream, result } = open(session, method, type, metadata);
  stream.end(request);
  return result;
}

/** Returns a stream that has had its first response. */
export async function openKeepAlive(on: ClientHttp2Session, metadata?: object) {
  const opened = open(on, "Lease/LeaseKeepAlive", "LeaseResponse", metadata);
  opened.stream.write(encode("Lease", { id: 1n }));
  await once(opened.stream, "data");
  return opened;
}
