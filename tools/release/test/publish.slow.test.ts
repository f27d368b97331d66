import { once } from "node:events";
import { cpSync, rmSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { createSync } from "tar";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { writeFiles } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { runStep } from "../../shared/run.ts";
import { checkReleaseCommit } from "../pack-release.ts";

let cwd = "";
let env: NodeJS.ProcessEnv = {};

beforeEach(() => {
  cwd = createTestDirectory();
  // Git and npm must not see the user's settings and credentials.
  const unset = Object.fromEntries(Object.keys(process.env).map((name) => [name, undefined]));
  env = { ...unset, HOME: cwd, PATH: process.env.PATH };
});

const write = (path: string, content: string): void => writeFiles(cwd, [[path, content]]);

it("releases only a versioned, committed and tagged tree", async () => {
  const author = ["-c", "user.name=Test", "-c", "user.email=test@example.invalid"];
  const git = (...args: string[]) => runStep({ cwd, env }, "git", ...author, ...args);
  await git("init");
  write("packages/core/package.json", '{ "version": "1.2.3" }');
  write(".changeset/change.md", "");
  await expect(checkReleaseCommit(cwd)).rejects.toThrow("A changeset is pending");
  rmSync(join(cwd, ".changeset/change.md"));
  await expect(checkReleaseCommit(cwd)).rejects.toThrow("Commit or remove");
  await git("add", "--all");
  await git("commit", "--message", "First");
  await git("tag", "v1.2.30");
  await expect(checkReleaseCommit(cwd)).rejects.toThrow("lacks the tag v1.2.3");
  await git("tag", "v1.2.3");
  await checkReleaseCommit(cwd);
  await git("commit", "--allow-empty", "--message", "Second");
  await expect(checkReleaseCommit(cwd)).rejects.toThrow("lacks the tag v1.2.3");
});

it("continues a publication that failed halfway, once and from the same commit", async () => {
  const stored = new Map<string, string>();
  const uploads: string[] = [];
  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const name = request.url?.slice(1) ?? "";
    const body = await text(request);
    if (request.method === "PUT") {
      uploads.push(name);
      if (uploads.length === 2) response.statusCode = 403;
      else stored.set(name, body);
    } else if (!stored.has(name)) response.statusCode = 404;
    response.end(stored.get(name) ?? "{}");
  }
  const server = createServer((request, response) => void respond(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const host = `//127.0.0.1:${(server.address() as AddressInfo).port}/`;
  write(".npmrc", `registry=http:${host}\n${host}:_authToken=local\nupdate-notifier=false\n`);
  const gitHead = "1".repeat(40);
  const tarballs = ["a", "b"].map((name) => {
    write("package/package.json", JSON.stringify({ name, version: "1.0.0", gitHead }));
    createSync({ cwd, file: join(cwd, `${name}.tgz`), gzip: true }, ["package"]);
    return { id: `${name}@1.0.0`, file: `${name}.tgz`, gitHead };
  });
  write("tarballs.json", JSON.stringify(tarballs));
  // As in the workflow, the copy cannot import any dependency.
  cpSync(join(repositoryRoot, "tools/release/upload.ts"), join(cwd, "upload.mts"));
  const upload = () => runStep({ cwd, env }, process.execPath, "upload.mts", cwd);

  await expect(upload()).rejects.toThrow("Publishing b@1.0.0 failed");
  write("tarballs.json", JSON.stringify(tarballs).replaceAll(gitHead, "2".repeat(40)));
  await expect(upload()).rejects.toThrow("a@1.0.0 was published from another commit");
  write("tarballs.json", JSON.stringify(tarballs));
  expect(await upload()).toContain("Published: 1. Already there: 1.");
  expect(await upload()).toContain("Published: 0. Already there: 2.");
  expect(uploads).toEqual(["a", "b", "b"]);
}, 120_000);
