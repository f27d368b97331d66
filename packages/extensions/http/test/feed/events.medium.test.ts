import { testStore } from "@octopii/store/testing";
import { expect, it } from "vitest";
import { toEventStream } from "../../src/index.ts";
import { activity, tracker } from "./tracker.ts";

async function readEvents(events: AsyncIterator<unknown>, count: number): Promise<string[]> {
  const body = toEventStream(events).body as ReadableStream;
  const texts = body.pipeThrough(new TextDecoderStream()).values();
  const read: string[] = [];
  for await (const text of texts) if (read.push(text) === count) break;
  return read;
}

it("continues after an ID, and sends only the ID of a filtered message", async () => {
  await using store = await testStore(tracker);
  for (const value of ["seen", "secret", "a\nb"]) await activity.append(store, value);
  const events = activity.events(store, "0-1", async (value) => value !== "secret");
  expect(await readEvents(events, 3)).toEqual([
    "id: 0-1\n\n",
    "id: 0-2\n\n",
    'id: 0-3\ndata: "a\\nb"\n\n',
  ]);
});

it.for([null, undefined, "", "x", "0-1\nid: 2", "0-9999999999999999", "0-2", "5-0"])(
  "resets to the end for the ID %j",
  async (lastEventId) => {
    await using store = await testStore(tracker);
    await activity.append(store, 1);
    const isWellFormed = lastEventId === "0-2" || lastEventId === "5-0";
    const events = await readEvents(activity.events(store, lastEventId), isWellFormed ? 2 : 1);
    expect(events.at(-1)).toBe("id: 0-1\nevent: reset\ndata: null\n\n");
  },
);

it("ends a feed that waits for a message", async () => {
  await using store = await testStore(tracker);
  const events = activity.events(store, null);
  await events.next();
  const waiting = events.next();
  await store.advance(1_000);
  await events.return();
  expect(await waiting).toEqual({ done: true, value: undefined });
});
