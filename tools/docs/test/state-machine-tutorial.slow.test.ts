// Runs the requests and the edit of the first tutorial with the `core` template.
// One in-memory replica serves every port. The deploy tutorial's test runs the real nodes.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { copyTemplate, editFile } from "../../install/test/template-project.ts";
import { readText } from "../../shared/files.ts";
import { findProgram } from "../../shared/find-program.ts";
import { parseCodeBlocks } from "../code-blocks.ts";

const page = "docs/tutorial/first-state-machine.md";
const text = readText(page);
const blocks = parseCodeBlocks(page, text);

const serverSource = `
import { serve } from "@hono/node-server";
import { createApi } from "./src/api.ts";
import { licences } from "./src/licences.ts";
const { fetch } = createApi(licences.testClient(), "dev");
serve({ fetch, hostname: "127.0.0.1", port: 0 }, ({ port }) => process.send(port));
`;

function createEditedProject(): string {
  const directory = copyTemplate("core");
  writeFileSync(join(directory, "main.ts"), serverSource);

  const line = "licence.seats = input.seats;";
  expect(text).toContain(line);
  const insertion = blocks.find(({ language, name }) => language === "ts" && name === undefined);
  editFile(join(directory, "src/licences.ts"), line, `${insertion?.code}${line}`);
  return directory;
}

const normalize = (output: string) => output.replace(/\d{13}/g, "TIME").replaceAll("\n", "");

it("responds to the tutorial's requests as the page shows", async ({ skip }) => {
  skip(!findProgram("bash") || !findProgram("curl"), "It needs bash and curl.");
  const server = spawn(process.execPath, ["main.ts"], {
    cwd: createEditedProject(),
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  onTestFinished(() => void server.kill());
  const [port] = await once(server, "message");
  const requests = blocks.filter(({ code }) => code.includes("curl "));
  const script = requests
    .map(({ code }) => code.replace(/localhost:300\d/g, `--noproxy '*' 127.0.0.1:${port}`))
    .join("");

  const { stdout } = await promisify(execFile)("bash", ["-e", "-c", script]);

  const responses = requests.map((request) => blocks[blocks.indexOf(request) + 1]?.code);
  expect(responses).toHaveLength(3);
  expect(normalize(stdout)).toBe(normalize(responses.join("")));
}, 120_000);

it("fails the release test after the edit, until it is confirmed or the release is raised", async () => {
  const cwd = createEditedProject();
  const runVitest = (args: string) =>
    promisify(execFile)(process.execPath, ["node_modules/vitest/vitest.mjs", ...args.split(" ")], {
      cwd,
      env: { PATH: process.env.PATH },
    });
  await expect(runVitest("run release")).rejects.toThrow("The handlers have changed");

  const confirmation = "run release --update";
  expect(text).toContain(`npx vitest ${confirmation}`);
  await runVitest(confirmation);
  await runVitest("run release");

  editFile(join(cwd, "src/licences.ts"), "release: 1", "release: 2");
  await runVitest("run release");
}, 120_000);
