import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const toUrl = (code: string) => `data:text/javascript,${encodeURIComponent(code)}`;
const hideTesting = `export const resolve = (name, context, next) =>
  next(name === "@octopii/testing" ? "@octopii/not-installed" : name, context);`;
const program = `
  import { register } from "node:module";
  register(${JSON.stringify(toUrl(hideTesting))});
  const { defineStore } = await import("@octopii/store");
  const { testStore } = await import("@octopii/store/testing");
  await testStore(defineStore({ name: "shop" })).catch((error) => console.log(error.message));`;

it("gives the install command if @octopii/testing is missing", async () => {
  const args = ["--input-type=module", "--eval", program];
  const cwd = new URL("..", import.meta.url);
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd });
  expect(stdout).toContain('Run "npm install --save-dev @octopii/testing".');
});
