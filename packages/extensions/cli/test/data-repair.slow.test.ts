import { join } from "node:path";
import { noopLogger } from "@octopii/common";
import { expect, it, onTestFinished } from "vitest";
import { application, startApplication } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const directory = temporaryDirectory();

it("finds and repairs the rows at which a migration fails, which then continues", async () => {
  let app = await startApplication(join(directory, "node"), [], { logger: noopLogger });
  onTestFinished(() => app.node.close());
  const data = (...args: string[]) => octopii("data", ...args, ...app.admin);
  for (const key of ["ada", "bob"]) await data("set", "things", key, '{"mail":"old"}');
  const { users } = application.tables;
  app = await app.migrate({ from: { things: users as never }, rows: { things: (old) => [old] } });
  await expect(app.node.queries.echo(1)).rejects.toThrow("octopii data set");

  expect((await data("tables")).stdout).toContain("has failed at row ada of table things.");
  expect((await data("get", "things", "ada")).stdout).toContain('"old"');
  expect((await data("set", "things", "ada", "[]")).stderr).toContain("email");
  expect(await data("set", "things", "ada", '{"email":"new"}')).toMatchObject({ code: 0 });
  expect(await data("delete", "things", "bob")).toMatchObject({ code: 0 });
  await expect.poll(() => app.node.isExecuting, { timeout: 60_000 }).toBe(true);
  expect(JSON.parse((await data("get", "things", "ada")).stdout)).toEqual([{ email: "new" }]);
});
