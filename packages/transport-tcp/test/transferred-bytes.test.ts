import type { Stream } from "@octopii/interfaces";
import { expect, it } from "vitest";
import { connectPair, createCluster, until } from "./support.ts";

it("keeps a stream's data intact when another stream's data is transferred", async () => {
  const pair = await connectPair(await createCluster());
  const streams: Stream[] = [];
  pair.acceptor.onStream = (stream) => streams.push(stream);
  for (const fill of [1, 2])
    pair.dialer.openStream(`${fill}`).write(new Uint8Array(600).fill(fill));
  let first: Uint8Array | null = null;
  await until(() => {
    first ??= streams[0]?.read() ?? null;
    return first !== null && streams.length === 2;
  });
  const { buffer } = first as unknown as Uint8Array<ArrayBuffer>;
  try {
    structuredClone(buffer, { transfer: [buffer] });
  } catch {
    // Newer versions of Node.js throw here. Older ones copy the buffer.
  }
  let second: Uint8Array | null = null;
  await until(() => {
    second ??= streams[1]?.read() ?? null;
    return second !== null;
  });
  expect(second).toEqual(new Uint8Array(600).fill(2));
  await pair.close();
});
