import type { Readable, Writable } from "node:stream";
import { getErrorMessage, JsonScanner } from "@octopii/common";
import { toBuffer } from "../module/keys.js";
import { createEtcdError, DecodeBudget } from "./errors.js";
import {
  type Field,
  fillDefaults,
  getValue,
  type Message,
  type MessageName,
  messages,
} from "./messages.js";
import type { Wire } from "./server-call.js";
import { Code, GrpcError } from "./service.js";

/** The request body and the response of an HTTP/1.1 or HTTP/2 request. */
export interface HttpExchange {
  readonly input: Readable;
  readonly output: Writable;
  /** Sends the status and the headers, by default those of a JSON response. */
  respond(status: number, headers?: { "content-type": string }): void;
}

/** A transaction of 128 operations in each branch has about a tenth of this. */
const maxSyntaxBytes = 100_000;
/** The HTTP status for each gRPC status code, which is the index. */
const httpStatuses = [200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503];

/**
 * Carries a call in the format of etcd's JSON gateway. In a streaming call, the requests are
 * concatenated JSON objects, and each response is one line.
 */
export class GatewayWire implements Wire {
  readonly input: Readable;
  readonly output: Writable;
  readonly #exchange: HttpExchange;
  readonly #isStream: boolean;
  readonly #maxRequestBytes: number;
  #hasResponded = false;
  #chunks: Buffer[] = [];
  #bufferedBytes = 0;
  readonly #scanner = new JsonScanner(maxSyntaxBytes);

  constructor(exchange: HttpExchange, isStream: boolean, maxMessageBytes: number) {
    // Large enough for the largest gRPC message in base64.
    this.#maxRequestBytes = 1.5 * maxMessageBytes;
    this.input = exchange.input;
    this.output = exchange.output;
    this.#exchange = exchange;
    this.#isStream = isStream;
  }

  split(chunk: Buffer): Buffer[] {
    const requests: Buffer[] = [];
    let start = 0;
    for (const end of rejectInvalid("request", () => this.#scanner.scan(chunk))) {
      requests.push(Buffer.concat([...this.#chunks.splice(0), chunk.subarray(start, end)]));
      this.#bufferedBytes = 0;
      start = end;
    }
    this.#chunks.push(chunk.subarray(start));
    this.#bufferedBytes += chunk.length - start;
    if (this.#bufferedBytes > this.#maxRequestBytes) throw createEtcdError("TOO_LARGE");
    return requests;
  }

  flush(isRequired: boolean): Buffer[] {
    const rest = Buffer.concat(this.#chunks);
    if (rest.toString().trim() !== "") return [rest];
    return isRequired ? [Buffer.from("{}")] : [];
  }

  decode(type: MessageName, bytes: Buffer): Message {
    return rejectInvalid(type, () =>
      fromJson(type, parseJson(bytes.toString()), new DecodeBudget(), 0),
    );
  }

  encode(type: MessageName, message: object): Uint8Array {
    const json = JSON.stringify(toJson(type, message as Message));
    return Buffer.from(this.#isStream ? `{"result":${json}}\n` : json);
  }

  /** Joins `{"kvs":[A]}`, `{"kvs":[B]}` and `{REST}` to `{"kvs":[A,B],REST}`. */
  frame(parts: readonly Uint8Array[]): Uint8Array[] {
    this.#respond(200);
    if (parts.length === 1) return [...parts];
    const last = parts.length - 1;
    return parts.flatMap((part, index) => {
      if (index === 0) return [part.subarray(0, -2)];
      if (index === last) return [Buffer.from("],"), part.subarray(1)];
      return [Buffer.from(","), part.subarray(toBuffer(part).indexOf("[") + 1, -2)];
    });
  }

  end(error: GrpcError | undefined, last?: Uint8Array): void {
    if (this.output.destroyed) return;
    this.#respond(httpStatuses[error?.code ?? 0] ?? 500);
    if (error === undefined) return void this.output.end(last);
    const { code, message } = error;
    // Clients that were written for etcd 3.5 read `error` and `grpc_code`.
    const body = this.#isStream
      ? { error: { code, grpc_code: code, message } }
      : { error: message, code, message };
    this.output.end(`${JSON.stringify(body)}\n`);
  }

  #respond(status: number): void {
    if (!this.#hasResponded) this.#exchange.respond(status);
    this.#hasResponded = true;
  }
}

function rejectInvalid<T>(what: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (error instanceof GrpcError) throw error;
    throw new GrpcError(Code.invalidArgument, `Invalid ${what}: ${getErrorMessage(error)}`);
  }
}

/**
 * Parses JSON, but returns integers of 16 or more digits as strings. Python clients send 64-bit
 * lease IDs as JSON numbers, which `JSON.parse` would round.
 */
function parseJson(text: string): unknown {
  const quote = (token: string) => (/^-?[1-9]\d{15,}$/.test(token) ? `"${token}"` : token);
  return JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?|-?\d[\d.eE+-]*/g, quote));
}

function fromJson(type: MessageName, json: unknown, budget: DecodeBudget, depth: number): Message {
  budget.spend(depth);
  if (typeof json !== "object" || json === null || Array.isArray(json))
    throw new Error(`${type} must be an object`);
  const message: Message = {};
  for (const field of messages[type]) {
    const value = (json as Message)[field.protoName] ?? (json as Message)[field.name];
    if (value === undefined || value === null) continue;
    const parse = (item: unknown): unknown => {
      if (field.kind === "message") return fromJson(field.message, item, budget, depth + 1);
      if (field.isList) budget.spend(depth);
      return parseScalar(field, item);
    };
    if (field.isList && !Array.isArray(value)) throw new Error(`${field.protoName} must be a list`);
    message[field.name] = field.isList ? (value as unknown[]).map(parse) : parse(value);
  }
  return fillDefaults(messages[type], message);
}

function parseScalar({ kind, values, protoName }: Field, value: unknown): unknown {
  const text = typeof value === "object" ? "?" : String(value);
  if (kind === "bytes") {
    if (value === text && /^[\w+/-]*={0,2}$/.test(text)) return Buffer.from(text, "base64");
  } else if (kind === "bool") {
    if (typeof value === "boolean") return value;
  } else if (kind === "enum") {
    if (typeof value === "number") return values[value] ?? value;
    if (values.includes(text)) return text;
  } else if (/^-?\d{1,20}$/.test(text)) {
    const integer = BigInt(text);
    if (integer === (kind === "uid" ? BigInt.asUintN(64, integer) : BigInt.asIntN(64, integer)))
      return kind === "int" ? Number(integer) : integer;
  }
  throw new Error(`${protoName} has the invalid value ${JSON.stringify(text.slice(0, 40))}`);
}

function toJson(type: MessageName, message: Message): Message {
  const json: Message = {};
  for (const field of messages[type]) {
    const value = getValue(field, message);
    if (value === undefined) continue;
    const format = (item: unknown): unknown => {
      if (field.kind === "message") return toJson(field.message, item as Message);
      if (field.kind === "bytes") return toBuffer(item as Uint8Array).toString("base64");
      return field.kind === "bool" ? item : String(item);
    };
    json[field.protoName] = field.isList ? (value as unknown[]).map(format) : format(value);
  }
  return json;
}
