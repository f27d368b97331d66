import type { Connection, Stream, TlsTransportOptions, Transport } from "@octopii/interfaces";
import { byteValues, nonByteValues } from "@octopii/test-helpers/node-values";
import { expect, it } from "vitest";
import { transportCodes } from "../../src/index.ts";
import {
  drain,
  echo,
  nextStream,
  pattern,
  readAll,
  text,
  toText,
  until,
  waitForClose,
  writeAll,
} from "./streams.ts";

type CreateNode = (id: number, options?: Partial<TlsTransportOptions>) => Promise<Transport>;

const maxIncomingStreams = 4;

/** Connects two nodes. The promise of `onConnection` stays pending until `finishAccept()`. */
async function connect(createNode: CreateNode) {
  let finishAccept = (): void => undefined;
  const accepting = new Promise<void>((resolve) => {
    finishAccept = resolve;
  });
  const accepted: Connection[] = [];
  const onConnection = (connection: Connection): unknown => {
    accepted.push(connection);
    return accepting;
  };
  const server = await createNode(1, { maxIncomingStreams });
  const { address } = await server.listen({ address: "127.0.0.1:0", onConnection });
  const dialer = await (await createNode(2)).connect(address);
  await until(() => accepted.length > 0);
  const acceptor = accepted[0] as Connection;
  echo(dialer);
  /** Resolves once the acceptor has received what the dialer has sent so far. */
  const roundTrip = async (): Promise<void> => {
    const stream = acceptor.openStream("echo");
    stream.end();
    await readAll(stream);
  };
  return { dialer, acceptor, finishAccept, roundTrip };
}

function send(connection: Connection, content: string): Stream {
  const stream = connection.openStream("test");
  void writeAll(stream, [text(content)]);
  return stream;
}

/** Tests a transport with the byte-like values of Node.js. */
export function testByteValues(createNode: CreateNode): void {
  it.each([2, 20_000, 65_536, 100_000])(
    "lets the caller reuse a buffer of %i bytes",
    async (size) => {
      const { dialer, acceptor } = await connect(createNode);
      const count = 100;
      const content = pattern(count * size);
      function* refill(): Iterable<Uint8Array> {
        const buffer = Buffer.alloc(size);
        for (let at = 0; at < content.length; at += size) {
          buffer.set(content.subarray(at, at + size));
          yield buffer;
        }
      }
      const received = nextStream(acceptor).then(readAll);
      await writeAll(dialer.openStream("reuse"), refill());
      expect(Buffer.compare(await received, content)).toBe(0);
    },
  );

  it("sends every kind of Uint8Array, and returns plain ones of any size", async () => {
    const { dialer, acceptor } = await connect(createNode);
    const large = () => Buffer.from(pattern(100_000));
    for (const [name, create] of Object.entries({ ...byteValues, "a large Buffer": large })) {
      void writeAll(dialer.openStream("test", { unidirectional: true }), [create()]);
      const chunks: Uint8Array[] = [];
      await drain(await nextStream(acceptor), (chunk) => chunks.push(chunk));
      expect(Buffer.concat(chunks).equals(create()), name).toBe(true);
      for (const chunk of chunks) expect(chunk.constructor, name).toBe(Uint8Array);
    }
  });

  it("refuses other values in write(), and any value in end(), without a change", async () => {
    const { dialer, acceptor } = await connect(createNode);
    const stream = dialer.openStream("test");
    for (const [name, create] of Object.entries(nonByteValues))
      expect(() => stream.write(create() as never), name).toThrow(/requires a Uint8Array/);
    for (const [name, create] of Object.entries({ ...byteValues, ...nonByteValues }))
      expect(() => Reflect.apply(stream.end, stream, [create()]), name).toThrow(/to write\(\)/);
    void writeAll(stream, [text("intact")]);
    expect(toText(await readAll(await nextStream(acceptor)))).toBe("intact");
  });
}

/** Tests a transport with an asynchronous `onConnection` and `identify`. */
export function testAsyncCallbacks(createNode: CreateNode): void {
  it("delivers waiting streams in order, to the last onStream of a turn", async () => {
    const { dialer, acceptor } = await connect(createNode);
    for (const content of ["a", "b", "c"]) send(dialer, content);
    await until(() => acceptor.stats().openStreams === 3);
    const contents: Promise<string>[] = [];
    acceptor.onStream = (stream) => stream.reset(1);
    acceptor.onStream = (stream) => void contents.push(readAll(stream).then(toText));
    expect(contents).toEqual([]);
    await until(() => contents.length === 3);
    send(dialer, "d");
    await until(() => contents.length === 4);
    expect(await Promise.all(contents)).toEqual(["a", "b", "c", "d"]);
  });

  it("rejects waiting and later streams once onConnection ends without onStream", async () => {
    const { dialer, acceptor, finishAccept } = await connect(createNode);
    const early = send(dialer, "early");
    await until(() => acceptor.stats().openStreams === 1);
    finishAccept();
    await waitForClose(early);
    const late = send(dialer, "late");
    await waitForClose(late);
    for (const stream of [early, late])
      expect(stream.resetCode).toBe(transportCodes.streamRejected);
  });

  it("keeps no more streams waiting than the limit, even if they have finished", async () => {
    const { dialer, acceptor, roundTrip } = await connect(createNode);
    const total = 5 * maxIncomingStreams;
    for (let count = 0; count < total; count += 1)
      dialer.openStream("empty", { unidirectional: true }).end();
    for (let count = 0; count < 5; count += 1) await roundTrip();
    expect(dialer.stats().openStreams).toBeGreaterThanOrEqual(total - maxIncomingStreams);
    const delivered: Stream[] = [];
    acceptor.onStream = (stream) => void delivered.push(stream);
    await until(() => delivered.length === total);
  });

  it("says why an asynchronous identify() rejects the peer", async () => {
    const { address } = await (await createNode(1)).listen({
      address: "127.0.0.1:0",
      onConnection: () => undefined,
    });
    const identify = (() => Promise.reject(new Error("The lookup failed"))) as never;
    const dialer = await createNode(2, { identify });
    await expect(dialer.connect(address)).rejects.toThrow(/identify\(\) must be synchronous/);
  });
}
