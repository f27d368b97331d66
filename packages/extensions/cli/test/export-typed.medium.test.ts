import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { issueClientCertificate } from "@octopii/certificates";
import { createNode, defineStateMachine } from "@octopii/core";
import { expect, it, vi } from "vitest";
import { readNodeConfig } from "../src/config/node-config.ts";
import { parseValue } from "../src/data/json.ts";
import { startApplication } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { writeClient } from "./support/lossy-node.ts";
import { handWrittenCounter, operate, pollOptions, Service } from "./support/service.ts";
import { createSingleNode } from "./support/single-node.ts";

const directory = temporaryDirectory();
const failure = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) });
const ledger = defineStateMachine({
  name: "ledger",
  state: { total: 0, rows: new Map<unknown, unknown>(), audit: { banned: new Set<string>() } },
  commands: {
    add(state, count: number) {
      for (let added = 0; added < count; added++) state.rows.set(state.total++, { tags: ["new"] });
      return state.total;
    },
    put(state, rows: Map<unknown, unknown>) {
      state.rows = rows;
    },
  },
  queries: { total: (state) => state.total },
});

async function exportState(...args: string[]) {
  const file = join(directory, "state.jsonl");
  await operate("data", "export", file, ...args);
  const [head = "", ...lines] = readFileSync(file, "utf8").trimEnd().split("\n");
  expect(lines.pop()).toBe('{"$export":"end"}');
  return { header: JSON.parse(head).$export, lines: lines.map((line) => parseValue(line)) };
}

const expectedLines = (total: number, rows: Iterable<[unknown, unknown]>) => [
  { path: [], value: {} },
  { path: ["total"], value: total },
  { path: ["rows"], value: new Map() },
  ...Array.from(rows, ([key, value]) => ({ path: ["rows", key], value })),
  { path: ["audit"], value: {} },
  { path: ["audit", "banned"], value: new Set() },
];

it("preserves types from a cluster, a backup file and a continuous backup", async () => {
  const service = await Service.create(ledger, [1]);
  const [file, destination] = [service.locate("file"), service.locate("backups")];
  await service.start([1], { backup: destination });
  const rows = new Map<unknown, unknown>([
    [1, { at: new Date(5), tags: new Set([2n]) }],
    [2, { hash: Buffer.of(1, 255), salt: Uint8Array.of(2) }],
    [3, Buffer.of(3)],
    ["1", { $date: "text" }],
    [1n, [undefined, Number.NaN, null]],
    [null, { $export: "end" }],
    [true, "a\nb\u001b"],
  ]);
  await ledger.client(service.getNode(1)).put(rows);
  const lines = expectedLines(0, rows);
  expect((await exportState()).lines).toEqual(lines);
  const { index } = await service.getNode(1).backup(file);
  // A continuous backup whose first snapshot followed the next write would not contain `index`.
  await vi.waitFor(() => exportState("--backup", destination), pollOptions);
  await service.add(1);
  const header = expect.objectContaining({ stateMachine: "ledger", version: 1, index });
  expect(await exportState("--at-revision", `${index}`)).toEqual({ header, lines });
  await vi.waitFor(async () => {
    expect((await exportState("--backup", destination)).header.index).toBeGreaterThan(index);
  }, pollOptions);
  await service.stop(1);
  expect(await exportState("--backup", file)).toEqual({ header, lines });
  expect(await exportState("--backup", destination, "--at-revision", `${index}`)).toEqual({
    header,
    lines,
  });
  expect(await octopii("data", "export", file, "--backup", file)).toMatchObject(
    failure(2, "would replace the backup"),
  );
  expect(await octopii("data", "--backup", file)).toMatchObject(failure(2, "data export"));
});

it("exports one log index of a large state that keeps changing", async () => {
  const service = await Service.create(ledger, [1]);
  await service.start([1]);
  const client = ledger.client(service.getNode(1));
  await client.add(3_000);
  const finished = new AbortController();
  const exporting = exportState().finally(() => finished.abort());
  while (!finished.signal.aborted) await client.add(1);
  const { header, lines } = await exporting;
  const length = lines.length - expectedLines(0, []).length;
  expect(length).toBeGreaterThanOrEqual(3_000);
  expect(lines).toEqual(
    expectedLines(length, Array.from({ length }, () => ({ tags: ["new"] })).entries()),
  );
  expect((await exportState("--at-revision", `${header.index}`)).lines).toEqual(lines);
});

it("explains what needs a store", async () => {
  const service = await Service.create(ledger, [1]);
  await service.start([1]);
  await service.add(1);
  const exported = await octopii("data", "export", "-");
  expect(await octopii("data", "export", "-", "rows")).toMatchObject(failure(2, "no tables"));
  expect(await octopii("data", "export", "-", "--format", "csv")).toMatchObject(
    failure(2, "only as JSON Lines"),
  );
  const file = service.locate("state.jsonl");
  writeFileSync(file, exported.stdout);
  for (const args of [[], ["scan", "rows"], ["set", "rows", "a", "1"], ["import", file]])
    expect(await octopii("data", ...args)).toMatchObject(failure(2, "data export"));

  vi.unstubAllEnvs();
  const app = await startApplication(join(directory, "store"));
  await using _ = app.node;
  expect(await octopii("data", "import", file, ...app.admin)).toMatchObject(
    failure(2, "typed machine cannot be imported"),
  );
});

it("needs the permission of a backup", async () => {
  const files = await createSingleNode(join(directory, "node"));
  const options = readNodeConfig(files.configure("node", {}));
  const config = await writeClient(directory, "lone", files.authority, options.members ?? []);
  await using node = createNode(options, { stateMachine: ledger.create() });
  await node.start();
  await ledger.client(node).add(1);
  await exportState("--config", config);
  const writer = await issueClientCertificate(files.authority, {
    cluster: "lone",
    name: "app",
    role: "read-write",
  });
  writeFileSync(join(directory, "client.pem"), writer.certificate);
  writeFileSync(join(directory, "client.key"), writer.privateKey);
  const file = join(directory, "denied.jsonl");
  expect(await octopii("data", "export", file, "--config", config)).toMatchObject(
    failure(2, "admin"),
  );
  expect(existsSync(file)).toBe(false);
  expect((await octopii("data", "export", "-", "--config", config)).stdout).toBe(
    "The export is incomplete.\n",
  );
});

it("refuses a hand-written machine", async () => {
  const service = await Service.create(handWrittenCounter, [1]);
  await service.start([1]);
  const file = service.locate("file");
  const { index } = await service.getNode(1).backup(file);
  for (const source of [[], ["--backup", file], ["--at-revision", `${index}`]])
    expect(await octopii("data", "export", "-", ...source)).toMatchObject(
      failure(2, "hand-written"),
    );
});

it("purges a typed machine, and its young uploads only with --ignore-grace", async () => {
  const service = await Service.create(ledger, [1]);
  await service.start([1]);
  await service.getNode(1).files.upload(Buffer.from("a"));
  expect(await octopii("data", "purge")).toMatchObject({
    code: 0,
    stdout:
      "Unused uploads: 0 deleted, 1 kept until their grace has passed.\nNode 1 dropped its log and older snapshots.\n",
    stderr: expect.stringContaining("--ignore-grace"),
  });
  expect(await octopii("data", "purge", "--ignore-grace")).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("1 deleted, 0 kept"),
  });
});
