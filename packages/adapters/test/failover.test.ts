import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { expect, it, onTestFinished } from "vitest";
import { reservePort } from "../../../tools/suite/reserve-ports.js";

const tsx = pathToFileURL(createRequire(import.meta.url).resolve("tsx")).href;
const resolve = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const limit = 40;

/** Starts three servers from the sources. Two use a client, so one of those outlives the leader. */
async function startServers() {
  const root = mkdtempSync(join(tmpdir(), "octopii-adapters-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const tsconfig = join(root, "tsconfig.json");
  const paths = {
    "@octopii/core/*": [resolve("../../core/src/*/index.ts")],
    "@octopii/*": [`${resolve("../..")}/*/src/index.ts`],
  };
  const include = [`${resolve("../..")}/**/*.ts`];
  const compilerOptions = { paths, target: "ES2022" };
  writeFileSync(tsconfig, JSON.stringify({ compilerOptions, include }));
  const ports = [await reservePort(), await reservePort(), await reservePort()];
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const cluster = "test";
  const authority = await createAuthority({ cluster });
  const authorities = authority.certificate;
  const client = await issueClientCertificate(authority, { cluster, name: "web", role: "admin" });
  const start = async (id: number) => {
    const issued = await issueNodeCertificate(authority, { cluster, nodeId: id, name: `n${id}` });
    const options = {
      id,
      directory: join(root, `n${id}`),
      addresses,
      limit,
      credentials: { ...issued, authorities },
      clientCredentials: id > 1 && { ...client, authorities },
    };
    const args = ["--import", tsx, resolve("web-server.ts"), JSON.stringify(options)];
    const child = spawn(process.execPath, args, {
      env: { ...process.env, TSX_TSCONFIG_PATH: tsconfig },
      stdio: ["ignore", "pipe", "pipe"],
    });
    let log = "";
    child.stderr.on("data", (text) => {
      log += text;
    });
    const closed = once(child, "close");
    const kill = async () => {
      child.kill("SIGKILL");
      await closed;
    };
    onTestFinished(kill);
    const [port] = await Promise.race([once(child.stdout, "data"), closed]);
    if (!Buffer.isBuffer(port)) throw new Error(`Server ${id} exited:\n${log}`);
    const get = async (path: string, cookie = "") => {
      const url = `http://127.0.0.1:${Number(String(port))}${path}`;
      const response = await fetch(url, { headers: { cookie } });
      return { status: response.status, headers: response.headers, body: await response.text() };
    };
    return { get, kill };
  };
  return Promise.all([start(1), start(2), start(3)]);
}

it("keeps sessions, cache entries and exact hit counts when the leader is killed", async () => {
  const servers = await startServers();
  const logIn = async (user: string) =>
    (await servers[0].get(`/login/${user}`)).headers.get("set-cookie")?.split(";")[0];
  const [ada, bob] = [await logIn("ada"), await logIn("bob")];
  expect((await servers[1].get("/me", bob)).body).toContain("bob");
  await servers[2].get("/logout", bob);

  const roles = await Promise.all(servers.map(({ get }) => get("/leader")));
  const leader = servers.find((_, index) => roles[index]?.body === "true") ?? expect.unreachable();
  const survivors = servers.filter((server) => server !== leader);
  const remaining: number[] = [];
  let killed: Promise<void> | undefined;
  await Promise.all(
    [...survivors, ...survivors].map(async ({ get }) => {
      for (;;) {
        const { status, headers } = await get("/limited");
        if (status !== 200) return expect(status).toBe(429);
        if (remaining.push(Number(headers.get("x-ratelimit-remaining"))) === 10)
          killed = leader.kill();
      }
    }),
  );
  await killed;
  // A lost hit would repeat a number, and a hit that counted twice would skip one.
  expect(remaining.sort((a, b) => a - b)).toEqual(Array.from({ length: limit }, (_, n) => n));

  for (const { get } of survivors) {
    expect(JSON.parse((await get("/me", ada)).body)).toEqual({ user: "ada", profile: "cached" });
    expect((await get("/me", bob)).body).toBe("{}");
  }
}, 120_000);
