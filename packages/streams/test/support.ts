import type { Connection, Stream, StreamClose, Transport } from "@octopii/interfaces";
import { createSimulation, type World } from "@octopii/testing";
import { expect } from "vitest";
import { type AsyncStream, acceptStreams, asyncStream } from "../src/index.js";

/** Both ends of a simulated connection. */
export interface Pair {
  readonly world: World;
  readonly client: Connection;
  readonly server: Connection;
}

export async function connect(
  server: Transport,
  client: Transport,
  address: string,
): Promise<Omit<Pair, "world">> {
  let accepted: (connection: Connection) => void = () => undefined;
  const atServer = new Promise<Connection>((resolve) => {
    accepted = resolve;
  });
  const listener = await server.listen({
    address,
    onConnection: (connection) => accepted(connection),
  });
  return { client: await client.connect(listener.address), server: await atServer };
}

/** Runs `body` with a pair of connected processes, in virtual time. */
export async function withPair(body: (pair: Pair) => Promise<void>): Promise<void> {
  const world = createSimulation({ seed: 1 });
  const run = async (): Promise<void> => {
    const [server, client] = ["server", "client"].map((name) => world.process(name).transport) as [
      Transport,
      Transport,
    ];
    await body({ world, ...(await connect(server, client, "server:0")) });
  };
  await world.runUntilSettled(run());
}

/** Opens a stream and returns the client's end (`near`) and the server's end (`far`). */
export async function openPair({
  client,
  server,
}: Omit<Pair, "world">): Promise<{ readonly near: AsyncStream; readonly far: AsyncStream }> {
  const incoming = acceptStreams(server)[Symbol.asyncIterator]();
  const near = asyncStream(client.openStream("test/1"));
  const { value: far } = await incoming.next();
  if (far === undefined) throw new Error("The connection closed before the stream arrived.");
  return { near, far };
}

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const text = (chunk: Uint8Array | null): string | null =>
  chunk === null ? null : new TextDecoder().decode(chunk);

/** Reads all chunks as text. */
export async function readAll(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder();
  let all = "";
  for await (const chunk of chunks) all += decoder.decode(chunk, { stream: true });
  return all;
}

/** Returns the rejection reason of `promise`, and fails if it resolves. */
export async function reason(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    (value) => expect.fail(`It resolved with ${String(value)}.`),
    (error: unknown) => error,
  );
}

/** A stream that records calls and whose state the test sets directly. */
export class FakeStream implements Stream {
  readonly protocol = "by-hand/1";
  readonly calls: string[] = [];
  readonly readable: Uint8Array[] = [];
  ended = false;
  resetCode: number | null = null;
  hasRoom = true;
  /** If set, `write()` throws with this error. */
  cut: StreamClose["error"] = null;
  onDrain: (() => void) | null = null;
  onReadable: (() => void) | null = null;
  onClose: Stream["onClose"] = null;

  close(error: StreamClose["error"]): void {
    this.cut = error;
    this.onClose?.({ error });
  }

  write(chunk: Uint8Array): boolean {
    if (this.cut !== null)
      throw Object.assign(new Error("The stream is closed."), { details: { error: this.cut } });
    this.calls.push(`write ${text(chunk)}`);
    return this.hasRoom;
  }

  read(): Uint8Array | null {
    return this.readable.shift() ?? null;
  }

  end(): void {
    this.calls.push("end");
  }

  reset(code: number): void {
    this.calls.push(`reset ${code}`);
  }

  stop(code: number): void {
    this.calls.push(`stop ${code}`);
  }
}
