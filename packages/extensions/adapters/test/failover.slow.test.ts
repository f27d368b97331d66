import { once } from "node:events";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { expect, it, vi } from "vitest";
import { connectClient } from "./connect-client.js";

const resolve = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const limit = 40;
const waiting = { timeout: 60_000, interval: 5 };

/** Starts three servers from the sources. Two use a client, so one of those outlives the leader. */
async function startServers() {
  const { addresses, fork, issueClient } = await createRealCluster();
  const tsconfig = resolve("../../../../tsconfig.sources.json");
  const client = await issueClient({ role: "admin" });
  const start = async (id: number) => {
    const options = { addresses, limit, clientCredentials: id > 1 && client };
    const child = await fork(new URL("web-server.ts", import.meta.url), id, options, {
      env: { ...process.env, TSX_TSCONFIG_PATH: tsconfig },
      stdio: "pipe",
    });
    let log = "";
    child.stderr?.on("data", (text) => {
      log += text;
    });
    const closed = once(child, "close");
    const [port] = await Promise.race([once(child.stdout as Readable, "data"), closed]);
    if (!Buffer.isBuffer(port)) throw new Error(`Server ${id} exited:\n${log}`);
    const get = async (path: string, cookie = "") => {
      const url = `http://127.0.0.1:${Number(String(port))}${path}`;
      const response = await fetch(url, { headers: { cookie } });
      return { status: response.status, headers: response.headers, body: await response.text() };
    };
    return { get, port: Number(String(port)), kill: () => kill(child) };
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

it("delivers each Socket.IO broadcast once and in order when the leader is killed", async () => {
  const servers = await startServers();
  const all = await Promise.all(servers.map(({ port }) => connectClient(port)));
  const roles = await Promise.all(servers.map(({ get }) => get("/leader")));
  const leader = roles.findIndex(({ body }) => body === "true");
  const clients = all.filter((_, index) => index !== leader);
  const numbers = Array.from({ length: 200 }, (_, n) => n);
  let killed: Promise<void> | undefined;
  for (const n of numbers) {
    for (const [sender, { socket }] of clients.entries()) socket.emit("say", [sender, n]);
    if (n === 100) killed = (servers[leader] ?? expect.unreachable()).kill();
    // Wait for an earlier broadcast, so that some are committed and some in flight at the kill.
    await vi.waitUntil(() => clients.every(({ values }) => values.length >= 2 * (n - 20)), waiting);
  }
  await killed;
  await vi.waitUntil(() => clients.every(({ values }) => values.length >= 400), waiting);
  const [first = [], second] = clients.map(({ values }) => values as number[][]);
  expect(second).toEqual(first);
  for (const sender of [0, 1])
    expect(first.filter(([from]) => from === sender).map(([, n]) => n)).toEqual(numbers);
}, 120_000);
