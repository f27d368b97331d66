import type { Logger } from "@octopii/interfaces";
import { rpcProtocol } from "../../src/frames/frame-format.ts";
import { createRpc, type Rpc, type RpcClient, type RpcOptions } from "../../src/index.ts";
import {
  createConnectionPair,
  type FakeConnection,
  type FakeOptions,
  type FakeStream,
} from "./fake-connection.ts";
import { ManualTime } from "./manual-time.ts";

export interface Harness {
  readonly time: ManualTime;
  readonly server: Rpc;
  readonly caller: Rpc;
  readonly client: RpcClient;
  readonly near: FakeConnection;
  readonly far: FakeConnection;
  readonly log: LogLine[];
}

export interface LogLine {
  readonly level: string;
  readonly fields: Readonly<Record<string, unknown>>;
  readonly message: string;
}

export interface HarnessOptions extends FakeOptions {
  readonly server?: RpcOptions;
  readonly caller?: RpcOptions;
}

/** Creates a client endpoint and a server endpoint, joined by a fake connection. */
export function createHarness(options: HarnessOptions = {}): Harness {
  const time = new ManualTime();
  const log: LogLine[] = [];
  const dependencies = { clock: time, scheduler: time, logger: collectLog(log) };
  const server = createRpc(dependencies, options.server);
  const caller = createRpc(dependencies, options.caller);
  const [near, far] = createConnectionPair(time, options);
  server.serve(far);
  return { time, server, caller, client: caller.client(near), near, far, log };
}

function collectLog(log: LogLine[]): Logger {
  const at = (level: string) => (fields: Readonly<Record<string, unknown>>, message: string) =>
    void log.push({ level, fields, message });
  return {
    trace: at("trace"),
    debug: at("debug"),
    info: at("info"),
    warn: at("warn"),
    error: at("error"),
  };
}

/** Opens an RPC stream on which a test reads and writes raw bytes. */
export function openRawStream(connection: FakeConnection): FakeStream {
  return connection.openStream(rpcProtocol);
}

/** Reads all bytes that are available on a stream. */
export function drainBytes(stream: FakeStream): Uint8Array {
  const chunks: Uint8Array[] = [];
  for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) chunks.push(chunk);
  return new Uint8Array(Buffer.concat(chunks));
}

/** Returns a promise's rejection reason. Throws if it resolves. */
export async function rejection(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => {
      throw new Error("The promise should have been rejected.");
    },
    (error: unknown) => error,
  );
}

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const text = (value: Uint8Array): string => new TextDecoder().decode(value);
