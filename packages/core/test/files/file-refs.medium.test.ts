// A reference has one rule, whether it is a whole string, or inside a text or bytes.

import { describe, expect, it, vi } from "vitest";
import { defineStateMachine, isFileRef } from "../../src/index.ts";
import { type ExecutorHooks, getExecutorHooks } from "../../src/types/executor-hooks.ts";
import { forged, notFound } from "./album.ts";
import { startFiles } from "./support.ts";

type State = { pages: Map<string | number, unknown> };
const set = ({ pages }: State, [id, value]: [string | number, unknown]) =>
  void pages.set(id, value);

const wiki = defineStateMachine({
  name: "wiki",
  files: { graceMs: 1_000 },
  state: { pages: new Map() } as State,
  commands: {
    save: set,
    comment: { allowMissingFiles: true, run: set },
    remove: ({ pages }, id: number) => pages.delete(id),
    overwrite: ({ pages }, [id, text]: [number, string]) =>
      void (pages.get(id) as Uint8Array).set(Buffer.from(text), 3),
    fill({ pages }, count: number) {
      for (let id = -count; id < 0; id++) pages.set(id, { id });
    },
  },
  queries: { has: ({ pages }, id: number) => pages.has(id) },
});

const forge = (number: number) => `octopii-file-${`${number}`.padStart(64, "f")}`;
const toUpdate = (ref: string) => Uint8Array.of(1, 0xc3, 0xff, ...Buffer.from(ref), 0x61, 0);
const places: Record<string, (ref: string) => unknown> = {
  "a text": (ref) => `<p>Grüße 🐙</p><img src="/files/${ref}.png">`,
  "a key": (ref) => ({ [`/files/${ref}`]: 1 }),
  bytes: toUpdate,
  "a nested Buffer": (ref) => ({
    parts: [Buffer.concat([Buffer.alloc(99_999, "-"), toUpdate(ref)])],
  }),
};

async function startWiki(rowCount = 0) {
  const cluster = await startFiles({}, wiki.create);
  const { run, node } = cluster;
  await run((await cluster.agreeOnLeader()).transferLeadership(1));
  await cluster.agreeOnLeader();
  const client = wiki.client(node(1));
  await run(client.fill(rowCount));
  const getHooks = (id: number) => getExecutorHooks(cluster.machine(id)) as ExecutorHooks;
  return {
    ...cluster,
    getHooks,
    client,
    upload: (text: string) => run(node(1).files.upload(Buffer.from(text))),
    exists: async (ref: string) => (await run(node(1).files.stat(ref))) !== undefined,
    spyOnScans: () => vi.spyOn(getHooks(1).files, "scan"),
  };
}

describe.each(Object.entries(places))("a reference in %s", (_, hide) => {
  it("keeps its file, also after a restart, and no longer than that", async () => {
    const cluster = await startWiki();
    const { run, world, client, upload, exists } = cluster;
    const refs = [await upload("saved"), await upload("commented"), await upload("unused")];
    await run(client.save([1, hide(refs[0] as string)]));
    await run(client.comment([2, [hide(forged), hide(refs[1] as string)]]));
    await run(cluster.node(1).snapshot());
    await cluster.powerCycle([1, 2, 3]);
    await world.runFor(8_000);
    expect(await Array.fromAsync(refs, exists)).toEqual([true, true, false]);
    await run(wiki.client(cluster.node(1)).remove(1));
    await world.runFor(8_000);
    expect(await Array.fromAsync(refs, exists)).toEqual([false, true, false]);
  });

  it("is refused without a file, from the first upload on", async () => {
    const { run, node, client, upload } = await startWiki();
    await expect(run(client.save([1, forged]))).rejects.toMatchObject(notFound);
    await run(client.save([1, hide(forge(1))]));
    const ref = await upload("a");
    const saving = wiki.client(node(2)).save([2, [ref, forge(1), forged, forge(2)].map(hide)]);
    const error = await run(saving).catch((thrown) => thrown);
    expect(error).toMatchObject({ ...notFound, details: { refs: [forged, forge(2)] } });
    expect(error.message).toContain("allowMissingFiles");
    expect(await run(client.has(2))).toBe(false);
    // The message contains no reference, so an application can store it.
    await run(client.save([2, [hide(forge(1)), error.message]]));
  });

  it("has the same rule in testClient()", async () => {
    const client = wiki.testClient();
    await client.save([1, hide(forge(1))]);
    await client.save([2, hide(await client.files.upload(Buffer.from("a")))]);
    await expect(client.save([3, hide(forged)])).rejects.toMatchObject(notFound);
    await client.comment([3, hide(forged)]);
    await client.save([4, hide(forged)]);
    for (const id of [3, 4]) await client.remove(id);
    await expect(client.save([3, hide(forged)])).rejects.toMatchObject(notFound);
  });
});

it("checks bytes that a command modifies in place", async () => {
  const client = wiki.testClient();
  await client.save([1, toUpdate(await client.files.upload(Buffer.from("a")))]);
  await expect(client.overwrite([1, forged])).rejects.toMatchObject(notFound);
});

describe.each([0, 20_000])("with %i other rows", (rowCount) => {
  it("lets any command copy a dead reference that a comment has stored", async () => {
    const { run, node, client, upload } = await startWiki(rowCount);
    await run(client.save([0, await upload("a")]));
    await expect(run(client.save([1, `See ${forged}`]))).rejects.toMatchObject(notFound);
    await run(client.comment([1, `See ${forged}`]));
    await run(client.save([1, `Edited: see ${forged}`]));

    // Node 1 does not see what another leader's command stores.
    await run(node(1).transferLeadership(2));
    await run(client.comment([2, toUpdate(forge(2))]));
    await run(node(2).transferLeadership(1));
    await run(client.save([3, forge(2)]));
    await expect(run(client.save([4, forge(3)]))).rejects.toMatchObject(notFound);
  });

  it("refuses a flood of forged references with at most one scan, and no retry", async () => {
    const { run, world, client, upload, getHooks, spyOnScans } = await startWiki(rowCount);
    await run(client.save([0, await upload("a")]));
    await world.runFor(8_000);
    const scan = spyOnScans();
    const execute = vi.spyOn(getHooks(1), "execute");
    const calls = Array.from({ length: 200 }, (_, id) => [
      client.save([id + 1, `See ${forge(id)}`]).catch(({ code }) => code),
      client.comment([id + 1, `See ${forge(id + 200)}`]),
    ]);
    const results = await run(Promise.all(calls.flat()));
    expect(results).toEqual(calls.flatMap(() => [notFound.code, undefined]));
    expect(execute).toHaveBeenCalledTimes(400);
    expect(scan.mock.calls.length).toBeLessThanOrEqual(1);
  });
});

it("scans a large state after an election, so that no command waits for that", async () => {
  const { run, world, node, client, upload, getHooks } = await startWiki(20_000);
  await upload("unused");
  await world.runFor(8_000);
  await run(node(1).transferLeadership(2));
  await world.runFor(3_000);
  const execute = vi.spyOn(getHooks(2), "execute");
  await expect(run(client.save([1, `See ${forged}`]))).rejects.toMatchObject(notFound);
  expect(execute).toHaveBeenCalledTimes(1);
});

it("forgets the dead references of deleted comments once they are many", async () => {
  const { run, world, client, upload } = await startWiki(20_000);
  await upload("unused");
  await world.runFor(8_000);
  for (const start of [0, 6_000]) {
    const text = Array.from({ length: 6_000 }, (_, number) => forge(start + number)).join(" ");
    await run(Promise.all([client.comment([1, text]), client.remove(1)]));
  }
  await world.runFor(3_000);
  await expect(run(client.save([1, forge(5)]))).rejects.toMatchObject(notFound);
});

it("refuses an invalid allowMissingFiles", () => {
  const define = (commands: object, queries: object) => () =>
    defineStateMachine({ name: "a", state: {}, commands, queries } as never);
  const run = () => undefined;
  expect(define({ a: { allowMissingFiles: "yes", run } }, {})).toThrow("must be a boolean");
  expect(define({}, { a: { allowMissingFiles: true, run } })).toThrow("is a query");
});

it("recognizes only a whole reference with isFileRef", () => {
  const others = [`/${forged}`, `${forged}0`, forged.toUpperCase(), Buffer.from(forged), null];
  expect([forged, ...others].map(isFileRef)).toEqual([true, ...others.map(() => false)]);
});
