import fs from "node:fs";
import { expect, it, onTestFinished, vi } from "vitest";
import { isLastBatch } from "../src/protocol/frames.ts";
import { OutgoingProtocol } from "../src/protocol/outgoing-protocol.ts";
import { captureError, content } from "./support/harness.ts";
import { TransportHarness } from "./support/transport-harness.ts";

async function setUp() {
  const harness = await TransportHarness.open("memory");
  onTestFinished(() => harness.close());
  const at = (path: string): string => `${harness.directory}/${path}`;
  fs.mkdirSync(at("d"));
  for (const name of ["a", "b", "c"]) fs.writeFileSync(at(`d/${name}`), name);
  fs.writeFileSync(at("d/large"), content(600_000));
  const complete: string[] = [];
  const hooks: Partial<Record<"saved" | "complete", (path: string) => unknown>> = {};
  harness.receiver.onOffer = async (offer) => {
    const { path, directory } = await offer.saveTo(at(`${offer.directoryId}`), { recursive: true });
    if (directory) complete.push(path);
    await (directory ? hooks.complete : hooks.saved)?.(path);
  };
  const connection = await harness.dial();
  const send = (over = connection, options = {}) =>
    harness.lane().sendDirectory(over, at("d"), options);
  return { harness, at, send, complete, hooks };
}

type Transfer = Parameters<OutgoingProtocol["offer"]>[0];

function forgeOffers(forge: (transfer: Transfer) => Transfer): void {
  const { offer } = OutgoingProtocol.prototype;
  const spy = vi.spyOn(OutgoingProtocol.prototype, "offer");
  spy.mockImplementation(function (this: OutgoingProtocol, transfer) {
    return offer.call(this, forge(transfer));
  });
  onTestFinished(() => spy.mockRestore());
}

it("resumes the same tree, and separates other peers and other content", async () => {
  const { harness, at, send, complete } = await setUp();
  await Promise.all([send(), send(await harness.dial())]);
  expect((await send()).resumedBytes).toBe(600_003);
  fs.writeFileSync(at("d/a"), "A");
  await send();
  expect(new Set(complete).size).toBe(3);
});

it.each([
  ["a missing", (path: string) => fs.rmSync(`${path}/a`)],
  ["a changed", (path: string) => fs.writeFileSync(`${path}/a`, "A")],
  ["an additional", (path: string) => fs.writeFileSync(`${path}/.env`, "")],
])("does not complete a tree with %s file", async (_, damage) => {
  const { send, complete, hooks } = await setUp();
  hooks.saved = (path) => fs.existsSync(`${path}/a`) && damage(path);
  await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_CORRUPT" });
  expect(complete).toEqual([]);
});

it("admits no batch while the last handler runs", async () => {
  const { send, hooks } = await setUp();
  let error: unknown;
  hooks.complete = async () => {
    error = await captureError(send());
  };
  await send();
  expect(error).toMatchObject({ code: "OCTOPII_LANE_BUSY" });
});

it.each(["STORAGE_FAILED", "CLOSED"])("reports an unfinished handler as %s", async (code) => {
  const { harness, send, hooks } = await setUp();
  hooks.complete = () =>
    code === "CLOSED" ? harness.receiver.close() : Promise.reject(new Error("secret"));
  await expect(send()).rejects.toMatchObject({
    code: `OCTOPII_LANE_${code}`,
    outcome: "unknown",
    message: expect.not.stringContaining("secret"),
  });
});

it("sends the other entries, and then fails with those that changed or vanished", async () => {
  const { at, send, complete, hooks } = await setUp();
  let staging = "";
  hooks.saved = (path) => {
    staging = path;
    fs.appendFileSync(at("d/a"), "more");
    fs.rmSync(at("d/large"), { force: true });
  };
  const filter = (path: string): boolean => {
    if (path === "b") fs.rmSync(at("d/b"));
    return true;
  };
  await expect(send(undefined, { filter })).rejects.toMatchObject({
    details: { failedEntries: [{ path: "a" }, { path: "b" }, { path: "large" }] },
  });
  expect([fs.readdirSync(staging), complete]).toEqual([["c"], []]);
});

it.each([
  ["is the source", "current"],
  ["is a parent of the source", "current/sub"],
  ["is the target of the source", "alias"],
])("sends nothing if a link that %s changes during the listing", async (_, source) => {
  const { harness, at, complete } = await setUp();
  for (const release of ["r1", "r2"]) {
    fs.mkdirSync(at(`${release}/sub`), { recursive: true });
    fs.writeFileSync(at(`${release}/sub/index`), release);
  }
  fs.symlinkSync("r1", at("current"));
  fs.symlinkSync(at("current"), at("alias"));
  const filter = (): boolean => {
    fs.symlinkSync("r2", at("next"));
    fs.renameSync(at("next"), at("current"));
    return true;
  };
  const connection = await harness.dial();
  const send = () => harness.lane().sendDirectory(connection, at(source), { filter });
  await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_SOURCE_CHANGED" });
  expect(complete).toEqual([]);
  // The link is replaced again, but keeps its target.
  await expect(send()).resolves.toMatchObject({ files: 1 });
});

it("separates other content of the same size and time", async () => {
  const { at, send, complete } = await setUp();
  for (const text of ["1", "2"]) {
    fs.writeFileSync(at("d/a"), text);
    fs.utimesSync(at("d/a"), 1, 1);
    await send();
  }
  expect(complete.map((path) => fs.readFileSync(`${path}/a`, "utf8"))).toEqual(["1", "2"]);
});

it("does not publish leftover partial files", async () => {
  const { send, complete, hooks } = await setUp();
  hooks.saved = (path) => fs.writeFileSync(`${path}/.octopii-lane-old`, "");
  await send();
  expect(fs.readdirSync(`${complete[0]}`)).toEqual(["a", "b", "c", "large"]);
});

it.runIf(process.platform === "linux").each<[string, (root: string) => string | Buffer]>([
  ["not UTF-8", (root) => Buffer.concat([Buffer.from(`${root}/`), Buffer.of(0xff)])],
  [
    "not UTF-8 and decodes to the name of a sibling",
    (root) => {
      fs.writeFileSync(`${root}/\uFFFD`, "sibling");
      return Buffer.concat([Buffer.from(`${root}/`), Buffer.of(0xff)]);
    },
  ],
  ["reserved", (root) => `${root}/.OCTOPII-LANE-a`],
  [
    "too long for the receiver",
    (root) => {
      let parent = root;
      while (parent.length < 3_850) parent += `/${"p".repeat(100)}`;
      fs.mkdirSync(parent, { recursive: true });
      return `${parent}/`.padEnd(4_090, "n");
    },
  ],
])("sends the other entries if a name is %s", async (_, createPath) => {
  const { at, send, complete, hooks } = await setUp();
  fs.writeFileSync(createPath(at("d")), "x");
  let names: string[] = [];
  hooks.saved = (path) => {
    names = fs.readdirSync(path);
  };
  await expect(send()).rejects.toMatchObject({ details: { failedEntries: [{}] } });
  expect([names, complete]).toEqual([expect.arrayContaining(["a", "b", "c", "large"]), []]);
});

it.each([{}, { target: "a", isFinal: true }])("refuses a last batch that adds %j", async (kind) => {
  const { send, complete } = await setUp();
  const attributes = { permissions: 0o755, modifiedAtMs: 0 };
  const added = { path: "late", size: null, attributes, ...kind };
  forgeOffers(({ entries = [], ...rest }) => ({
    ...rest,
    entries: isLastBatch(entries) ? [added, ...entries] : entries,
  }));
  await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_PROTOCOL" });
  expect(complete).toEqual([]);
});

it("stops an open batch before it verifies the tree", async () => {
  const { harness, at, send } = await setUp();
  forgeOffers((transfer) => ({ ...transfer, id: transfer.id.fill(0, 0, 8) }));
  fs.writeFileSync(at("d/late"), content(8_000_000));
  let staging = "";
  const writing = new Promise<unknown>((onProgress) => {
    harness.receiver.onOffer = (offer) => {
      staging = at(`${offer.directoryId}`);
      const isLate = offer.entries?.[0]?.path === "late";
      return offer.saveTo(staging, { recursive: true, ...(isLate && { onProgress }) });
    };
  });
  const filter = (path: string): boolean => path === "late";
  const slow = captureError(send(undefined, { filter, maxBytesPerSecond: 100_000 }));
  await writing;
  await send(undefined, { filter: (path: string) => path === "a" });
  expect(await slow).toMatchObject({ code: "OCTOPII_LANE_BUSY" });
  expect(fs.readdirSync(staging)).toEqual(["a"]);
});
