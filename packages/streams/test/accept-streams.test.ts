import { describe, expect, it } from "vitest";
import { acceptStreams, asyncStream } from "../src/index.js";
import { bytes, readAll, reason, withPair } from "./support.js";

describe("acceptStreams", () => {
  it("yields streams in order until the connection closes", () =>
    withPair(async ({ client, server }) => {
      const names = ["a/1", "b/1", "c/1"];
      for (const name of names) {
        const view = asyncStream(client.openStream(name));
        await view.write(bytes(`of ${name}`));
        view.end();
      }
      const seen: string[] = [];
      for await (const stream of acceptStreams(server)) {
        seen.push(`${stream.protocol} ${await readAll(stream)}`);
        stream.end();
        if (seen.length === names.length) client.close(0, "done");
      }
      expect(seen).toEqual(["a/1 of a/1", "b/1 of b/1", "c/1 of c/1"]);
    }));

  it("rejects streams beyond maxWaiting and after the loop exits", () =>
    withPair(async ({ client, server }) => {
      const loop = acceptStreams(server, { maxWaiting: 2, rejectionCode: 11 })[
        Symbol.asyncIterator
      ]();
      const opened = [1, 2, 3].map((i) => asyncStream(client.openStream(`s/${i}`)));
      expect(await reason((opened[2] as (typeof opened)[number]).read())).toMatchObject({
        code: "OCTOPII_STREAM_RESET",
        details: { streamCode: 11 },
      });
      expect((await loop.next()).value?.protocol).toBe("s/1");
      await loop.return?.();
      expect(await reason((opened[1] as (typeof opened)[number]).read())).toMatchObject({
        code: "OCTOPII_STREAM_RESET",
        details: { streamCode: 11 },
      });
      expect([server.onStream, await loop.next()]).toEqual([
        null,
        { done: true, value: undefined },
      ]);
    }));

  it("rejects a second owner and invalid options", () =>
    withPair(async ({ server }) => {
      acceptStreams(server)[Symbol.asyncIterator]();
      expect(() => acceptStreams(server)[Symbol.asyncIterator]()).toThrow("one owner");
      expect(() => acceptStreams(server, { maxWaiting: 0, rejectionCode: -1 })).toThrow(
        /maxWaiting .* 0; rejectionCode .* -1/,
      );
    }));
});

it("settles all pending next() calls, and a second return() leaves a new owner alone", () =>
  withPair(async ({ client, server }) => {
    const loop = acceptStreams(server)[Symbol.asyncIterator]();
    const waits = [loop.next(), loop.next()];
    asyncStream(client.openStream("only/1"));
    expect((await waits[0])?.value?.protocol).toBe("only/1");
    await loop.return?.();
    expect(await waits[1]).toEqual({ done: true, value: undefined });
    const other = acceptStreams(server)[Symbol.asyncIterator]();
    await loop.return?.();
    expect(server.onStream).not.toBeNull();
    client.close(0, "done");
    expect(await other.next()).toEqual({ done: true, value: undefined });
  }));
