import { hash } from "node:crypto";
import type { FileSystem } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { foldName } from "../src/name.ts";
import { renameExclusively } from "../src/receiver/exclusive-rename.ts";
import { captureError, content, fingerprint, LaneHarness } from "./support/harness.ts";

const job = { root: "/in", signal: new AbortController().signal, onWork: () => undefined };

/** Returns a function that publishes a file as `/in/f`, as a separate process would. */
async function setUp(seed = 1) {
  const harness = await LaneHarness.open(seed);
  const { fileSystem, clock, scheduler, random } = harness.b;
  const prepare = async (writer: number, beforeCall: () => unknown = () => undefined) => {
    const temporary = `/in/.octopii-lane-1-${"0".repeat(32)}-1-${writer}`;
    const file = await harness.wait(fileSystem.open(temporary, { mode: "create" }));
    await harness.wait(file.write([Uint8Array.of(writer)], 0).then(() => file.close()));
    const delayed = new Proxy(fileSystem, {
      get:
        (target, name: "rename") =>
        async (...args: [string, string]) => {
          await beforeCall();
          return target[name](...args);
        },
    }) as FileSystem;
    const dependencies = { fileSystem: delayed, clock, scheduler, random };
    return async () => {
      const [error] = await renameExclusively(
        dependencies as never,
        [{ temporary, path: "/in/f" }],
        job,
      );
      return (error as { code: string } | undefined)?.code ?? "saved";
    };
  };
  const expectOneWinner = (results: string[]): void => {
    expect(results.filter((result) => result !== "EEXIST")).toEqual(["saved"]);
    expect(harness.cached("/in/f")?.[0]).toBe(results.indexOf("saved"));
  };
  return { harness, prepare, expectOneWinner };
}

describe("of several writers of one path", () => {
  it("exactly one wins, whatever their pauses", async () => {
    for (let seed = 1; seed <= 200; seed++) {
      const { harness, prepare, expectOneWinner } = await setUp(seed);
      const { random, scheduler } = harness.b;
      const pause = () =>
        new Promise<void>((resolve) => scheduler.setTimer(3 ** (random.uint32() % 5), resolve));
      const writers = [await prepare(0, pause), await prepare(1, pause), await prepare(2, pause)];
      expectOneWinner(await harness.wait(Promise.all(writers.map((publish) => publish()))));
    }
  });

  it.each([1, 2, 3, 4])("one that stops before call %i blocks no other", async (call) => {
    const { harness, prepare, expectOneWinner } = await setUp();
    let calls = 0;
    let resume = (): void => undefined;
    const stop = () => ++calls === call && new Promise<void>((resolve) => (resume = resolve));
    const [first, second] = [await prepare(0, stop), await prepare(1)];
    const stopped = first();
    await harness.wait(
      new Promise<void>((resolve) => harness.b.scheduler.setTimer(1_000, resolve)),
    );
    expect(await harness.wait(second())).toBe("saved");
    resume();
    expectOneWinner([await harness.wait(stopped), "saved"]);
    expect((await harness.names()).filter((name) => name.includes("claim"))).toEqual([]);
  });
});

it.each(["file", "directory"])("two lanes never both confirm a %s at one path", async (type) => {
  for (let seed = 1; seed <= 20; seed++) {
    const harness = await LaneHarness.open(seed);
    const lanes = [harness.receiver, harness.lane(harness.b)];
    const sends: (() => Promise<unknown>)[] = [];
    for (const [at, lane] of lanes.entries()) {
      lane.onOffer = (offer) => offer.saveTo("/in/x", { recursive: true });
      const address = `b:800${at}`;
      const onConnection = lane.serve.bind(lane);
      await harness.wait(harness.b.transport.listen({ address, onConnection }));
      const connection = await harness.wait(harness.a.transport.connect(address));
      await harness.wait(harness.a.fileSystem.makeDirectory(`/out/${at}`));
      await harness.put(`/out/${at}/f`, content(10, at + 1));
      await harness.put(`/out/${at}/only-${at}`, content(10));
      sends.push(() =>
        type === "file"
          ? harness.sender.sendFile(connection, `/out/${at}/f`)
          : harness.sender.sendDirectory(connection, `/out/${at}`),
      );
    }
    const errors = await harness.wait(Promise.all(sends.map((send) => captureError(send()))));
    expect(errors.filter(Boolean)).toMatchObject([{ code: "OCTOPII_LANE_EXISTS" }]);
    const saved = harness.cached(type === "file" ? "/in/x" : "/in/x/f");
    expect(fingerprint(saved)).toBe(fingerprint(content(10, errors.indexOf(null) + 1)));
    await harness.wait(Promise.all(lanes.map((lane) => lane.close())));
    expect(await harness.names()).toEqual(["x"]);
  }
});

it("a stale claim fails no batch that is still being written", async () => {
  const harness = await LaneHarness.open();
  const { fileSystem } = harness.b;
  const createFile = (path: string) =>
    fileSystem.open(path, { mode: "create" }).then((file) => file.close());
  const rival = { temporary: `/in/x/.octopii-lane-1-${"0".repeat(32)}-1-0`, path: "/in/x/f" };
  const claim = `/in/x/.octopii-lane-claim-${hash("sha256", foldName("f")).slice(0, 32)}`;
  let rivalErrors: unknown[] = [];
  let creations = 0;
  // The rival publishes between the creation of the batch's file and its first write.
  const open: FileSystem["open"] = async (path, options) => {
    const file = await fileSystem.open(path, options);
    if (options.mode !== "create" || ++creations > 1) return file;
    await Promise.all([createFile(claim), createFile(rival.temporary)]);
    rivalErrors = await renameExclusively(harness.b as never, [rival], job);
    return file;
  };
  const racing = new Proxy(fileSystem, {
    get: (target, name: "rename") =>
      (name as string) === "open" ? open : target[name]?.bind(target),
  });
  const { clock, scheduler, random } = harness.b;
  const lane = harness.lane({ fileSystem: racing, clock, scheduler, random } as never);
  lane.onOffer = (offer) => offer.saveTo("/in/x", { recursive: true, replace: true });
  const address = "b:8000";
  await harness.wait(harness.b.transport.listen({ address, onConnection: lane.serve.bind(lane) }));
  const connection = await harness.wait(harness.a.transport.connect(address));
  await harness.wait(harness.a.fileSystem.makeDirectory("/out/tree"));
  for (const name of ["f", "g"]) await harness.put(`/out/tree/${name}`, content(10));
  await harness.wait(harness.sender.sendDirectory(connection, "/out/tree"));
  expect(rivalErrors).toEqual([undefined]);
  expect(fingerprint(harness.cached("/in/x/f"))).toBe(fingerprint(content(10)));
});
