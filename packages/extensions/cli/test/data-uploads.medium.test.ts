import { join } from "node:path";
import { connect } from "@octopii/core/client";
import { connectAdmin } from "@octopii/store/admin";
import { expect, it, onTestFinished } from "vitest";
import { startApplication } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const directory = temporaryDirectory();
const flag = "--allow-missing-files";
const failure = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) });

async function start(name: string) {
  const { node, admin } = await startApplication(join(directory, name));
  const options = { addresses: [`${admin[1]}`], certificates: `${admin[3]}` };
  const client = connectAdmin(options);
  onTestFinished(async () => {
    await client.close();
    await node.close();
  });
  return {
    options,
    files: node.files,
    data: (...args: string[]) => octopii("data", ...args, ...admin),
    write: (...rows: [key: string, value?: unknown][]) =>
      client.edit(rows.map(([key, value]) => ({ table: "things", key, value }))),
    listKeys: async () => (await client.page({ table: "things" })).rows.map(({ key }) => key),
  };
}

it("imports an export with references only where their files exist, or with the flag", async () => {
  const source = await start("source");
  const ref = await source.files.upload(Buffer.from("photo"));
  await source.write(["a", "text"], ["b", { photo: ref }]);
  const path = join(directory, "all.jsonl");
  expect(await source.data("export", path)).toMatchObject(
    failure(0, "leaves out the replicated files"),
  );
  await source.write(["b"]);
  expect(await source.data("import", path)).toMatchObject({ code: 0 });
  expect((await source.data("purge", "--ignore-grace")).stdout).toContain("0 deleted");

  // This cluster has never had an upload.
  const target = await start("target");
  for (const options of [["--dry-run"], []]) {
    const refused = await target.data("import", path, ...options);
    expect(refused).toMatchObject(failure(2, flag));
    expect(refused.stderr).toContain("Row 'b' of table things refers to the upload");
  }
  expect(await target.listKeys()).toEqual([]);
  expect(await target.data("import", path, "--dry-run", flag)).toMatchObject({ code: 0 });
  expect(await target.data("import", path, flag)).toMatchObject({ code: 0 });
  expect(await target.listKeys()).toEqual(["a", "b"]);
  // The store now contains the reference, so a copy needs no flag.
  expect(await target.data("set", "things", "c", `"${ref}"`)).toMatchObject({ code: 0 });
});

it("reverts a row with its file, and lists one whose file is gone as a conflict", async () => {
  const { options, files, data, write, listKeys } = await start("reverted");
  const kept = await files.upload(Buffer.from("kept"));
  await write(["a", kept], ["b", await files.upload(Buffer.from("lost"))], ["c", kept]);
  const from = `${await write(["a"], ["b"])}`;
  // "data purge" would also drop the log, from which a revert reads.
  await using admin = await connect(options);
  await admin.purgeUploads({ ignoreGrace: true });
  const revert = (...flags: string[]) => data("revert", "things", "--from", from, ...flags);
  const conflict = `conflict b The row refers to an upload that the cluster does not have. To store a row without its file, pass ${flag}.\n`;
  expect(await revert("--dry-run")).toMatchObject({
    code: 1,
    stdout: `would revert a\n${conflict}`,
  });
  expect(await revert()).toMatchObject({ code: 1, stdout: `reverted a\n${conflict}` });
  expect(await revert(flag)).toMatchObject({ code: 0, stdout: "reverted b\n" });
  expect(await listKeys()).toEqual(["a", "b", "c"]);
});

it("erases a deleted row's file with a purge, and then sets its reference only with the flag", async () => {
  const { files, data, write } = await start("erased");
  const erased = await files.upload(Buffer.from("erased"));
  const kept = await files.upload(Buffer.from("kept"));
  await write(["ada", erased], ["bob", kept]);
  await write(["ada"]);
  expect(await data("purge")).toMatchObject({
    ...failure(0, "--ignore-grace"),
    stdout: expect.stringContaining("Unused uploads: 0 deleted, 1 kept"),
  });
  expect((await data("purge", "--ignore-grace")).stdout).toContain("1 deleted, 0 kept");
  expect((await files.list({ prefix: "octopii-file-" })).map(({ name }) => name)).toEqual([kept]);
  expect(await data("set", "things", "ada", `"${erased}"`)).toMatchObject(failure(1, flag));
  expect(await data("set", "things", "ada", `"${erased}"`, flag)).toMatchObject({ code: 0 });
});
