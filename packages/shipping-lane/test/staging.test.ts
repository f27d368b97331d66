import fs from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { captureError, content } from "./support/harness.js";
import { TransportHarness } from "./support/transport-harness.js";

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
