import { randomBytes } from "node:crypto";
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { expect, it, onTestFinished } from "vitest";
import { octopii, octopiiWithInput } from "./support/in-process.ts";
import { operate, pollOptions, Service, typedCounter } from "./support/service.ts";

const failure = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) });
const oddName = "a\n\u001b[2Jb";
const shownName = String.raw`"a\n\u001b[2Jb"`;

async function start() {
  const service = await Service.create(typedCounter, [1]);
  await service.start([1]);
  const [source, folder] = [service.locate("source"), service.locate("downloads")];
  mkdirSync(folder);
  writeFileSync(source, randomBytes(2_500_000));
  return { service, source, folder, target: join(folder, "target") };
}

it("puts, gets, lists and deletes files, and replaces none by accident", async () => {
  const { service, source, folder, target } = await start();
  const stored = JSON.parse(await operate("files", "put", "builds/1", source, "--json"));
  expect(stored).toMatchObject({ name: "builds/1", size: 2_500_000 });
  const backup = service.locate("today.backup");
  await operate("backup", backup);
  for (const from of [[], ["--backup", backup]])
    expect((await octopii("data", "export", "-", ...from)).stderr).toContain(
      "leaves out the replicated files",
    );
  const putText = (...args: string[]) =>
    octopiiWithInput(new PassThrough().end("text"), "files", "put", ...args);
  expect(await putText(oddName, "-")).toEqual({ code: 0, stdout: "", stderr: "" });
  expect(await putText("builds/1", "-")).toMatchObject(failure(1, "--replace"));
  for (const path of [folder, target])
    expect(await octopii("files", "put", "other", path)).toMatchObject(failure(1, "octopii: E"));

  expect(await operate("files", "get", oddName, "-")).toBe("text");
  await operate("files", "get", "builds/1", target);
  expect(await octopii("files", "get", oddName, target)).toMatchObject(failure(2, "--replace"));
  expect(readFileSync(target).equals(readFileSync(source))).toBe(true);
  await operate("files", "get", oddName, target, "--replace");
  expect(readFileSync(target, "utf8")).toBe("text");

  const lines = (await operate("files", "list")).trimEnd().split("\n");
  expect(lines.map((line) => line.split(/ +/).slice(1))).toEqual([
    ["4", shownName],
    ["2500000", "builds/1"],
  ]);
  expect(JSON.parse(await operate("files", "list", "builds/", "--json"))).toEqual(stored);
  await operate("files", "delete", "builds/1");
  expect(await octopii("files", "delete", "builds/1")).toMatchObject(failure(1, "not found"));
  expect(await octopii("files", "get", "builds/1", "-")).toMatchObject({ code: 1, stdout: "" });

  const { files } = service.getNode(1);
  await Promise.all(Array.from({ length: 1_001 }, (_, at) => files.put(`n/${at}`, Buffer.of())));
  expect(new Set((await operate("files", "list", "n/")).trimEnd().split("\n")).size).toBe(1_001);
});

it("says that a listing leaves out the uploads, and how to list them", async () => {
  const { service } = await start();
  expect(await octopii("files", "list")).toEqual({ code: 0, stdout: "", stderr: "" });
  const ref = await service.getNode(1).files.upload(Buffer.from("photo"));
  const stderr = 'There are also uploads. Run "octopii files list octopii-file-".\n';
  for (const flags of [[], ["--json"]])
    expect(await octopii("files", "list", ...flags)).toEqual({ code: 0, stdout: "", stderr });
  const uploads = { code: 0, stdout: expect.stringContaining(` 5  ${ref}\n`), stderr: "" };
  expect(await octopii("files", "list", "octopii-file-")).toEqual(uploads);
});

it("follows the umask, keeps a replaced file's mode, and takes the longest name", async ({
  skip,
}) => {
  skip(process.platform === "win32", "Windows has no permission bits.");
  const { service, source, folder } = await start();
  const name = `${"д".repeat(124)}1.jsonl`;
  const target = join(folder, name);
  const readMode = () => (statSync(target).mode & 0o777).toString(8);
  await service.getNode(1).files.put("page", readFileSync(source));
  const umask = process.umask(0o027);
  onTestFinished(() => void process.umask(umask));

  await operate("files", "get", "page", target);
  expect(readMode()).toBe("640");
  for (const mode of ["600", "755"]) {
    chmodSync(target, mode);
    await operate("files", "get", "page", target, "--replace");
    expect(readMode()).toBe(mode);
  }
  expect(readFileSync(target).equals(readFileSync(source))).toBe(true);

  // An export has all of the data, so it stays private.
  await operate("data", "export", target);
  expect(readMode()).toBe("600");
  expect(readdirSync(folder)).toEqual([name]);
});

it("leaves no partial file, and reports a lost file until it is put again", async () => {
  const { service, source, folder, target } = await start();
  await operate("files", "put", oddName, source);
  expect(await operate("files", "missing")).toBe("");
  const shard = service.locate("data-1/blobs/00");
  for (const copy of readdirSync(shard)) truncateSync(join(shard, copy), 2_000_000);
  expect(await octopii("files", "get", oddName, target)).toMatchObject({ code: 1 });
  expect(readdirSync(folder)).toEqual([]);
  const lost = { code: 1, stdout: `node 1  lost  ${shownName}\n` };
  await expect.poll(() => octopii("files", "missing"), pollOptions).toMatchObject(lost);
  expect(await octopii("status", "--ignore-alarm", "filesMissing")).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/lacks files\n.*Node 1 lacks 1 of the files .+ 1 lost/s),
  });

  await service.stop(1);
  rmSync(shard, { recursive: true });
  expect(await operate("recover")).toContain(`\nmissing: ${shownName}\n`);
  await service.start([1]);
  await operate("files", "put", oddName, source);
  await operate("status", "--timeout", "30");
});
