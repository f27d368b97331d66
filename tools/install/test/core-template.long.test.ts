import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";
import { readText } from "../../shared/files.ts";
import { copyTemplate, DevProcess, editFile, readScript, runCli } from "./template-project.ts";

const ids = [1, 2, 3];
const patiently = { timeout: 120_000 };

/** The second release refuses names that the first accepted, and stores an object per device. */
const edits = [
  [
    "version: 1,",
    `version: 2, migrations: { 2: { from: {
      byKey: new Map<string, { devices: Map<string, unknown> }>(), keyByCustomer: new Map(),
    }, run(state) {
      for (const { devices } of state.byKey.values())
        for (const [name, activatedAt] of devices) devices.set(name, { activatedAt });
    } } },`,
  ],
  [
    "if (!devices.has(device)",
    'if (device.startsWith("old")) throw new Rejection("Bad name.", { code: "BAD_NAME" }); $&',
  ],
  ["devices.get(device)", "$&?.activatedAt"],
  ["devices.set(device, activatedAt)", "devices.set(device, { activatedAt })"],
  ["([name, activatedAt])", "([name, { activatedAt }])"],
] as const;

async function createProject() {
  const { root, members } = await createRealCluster();
  const cwd = copyTemplate("core", join(root, "project"));
  const ports = await reservePorts(4);
  const send = (id: number, method: string, path: string, headers = {}, body?: string) =>
    fetch(`http://127.0.0.1:${ports[id]}${path}`, { method, headers, body: body ?? null }).then(
      async (response) => ({ status: response.status, text: await response.text() }),
      () => ({ status: 503, text: "unreachable" }),
    );
  /** Retries on the next node, as a load balancer does. */
  const call: typeof send = async (id, ...request) => {
    const deadline = performance.now() + patiently.timeout;
    for (let next = id; ; next = (next % 3) + 1) {
      const response = await send(next, ...request);
      if (response.status !== 503 || performance.now() > deadline) return response;
      await sleep(50);
    }
  };
  const issue = (token: string) =>
    call(1, "PUT", "/admin/licences/acme", { Authorization: `Bearer ${token}` }, '{"seats":1000}');
  return { cwd, members, ports, send, call, issue };
}

it("runs under octopii dev, and has the starter's deployment files", async () => {
  const { cwd, ports, send, issue } = await createProject();
  for (const file of ["Dockerfile", "compose.yaml", "create-service.sh"])
    expect(readText(cwd, file)).toBe(readText("examples/starter", file));
  expect(readText(cwd, ".gitignore").split("\n")).toEqual(
    expect.arrayContaining([".env*", "*.env"]),
  );

  const args = readScript(cwd, "dev");
  // pnpm sets NODE_PATH, through which the project would find this repository's tsx.
  const env = { ...process.env, NODE_ENV: undefined, NODE_PATH: undefined };
  // The program uses `any`, because the type of the response is not what this test checks.
  const interceptor = `export const intercept = (request: Request, response: any) =>
      request.url === "/tea" && Boolean(response.writeHead(418).end());`;
  writeFileSync(join(cwd, "intercept.ts"), interceptor);
  args.push("--intercept=intercept.ts", `--port=${ports[0]}`, "--http=0");
  const dev = new DevProcess(cwd, args, env);
  const headers = { "Licence-Key": JSON.parse((await issue("dev")).text).key };
  for (const id of [0, ...ids])
    await expect
      .poll(() => send(id, "GET", "/licence", headers), patiently)
      .toMatchObject({ status: 200 });
  expect((await send(0, "GET", "/tea")).status).toBe(418);

  const hint = /run: .*octopii (.+)/;
  await dev.waitFor(hint);
  const suggested = hint.exec(dev.output)?.[1]?.split(" ") ?? [];
  expect(await runCli(cwd, suggested)).toMatch(/command +activate/);
}, 240_000);

it("keeps every acknowledged write through a deploy, a migration and a restore", async () => {
  const { cwd, members, ports, send, call, issue } = await createProject();
  const octopii = (command: string, env = process.env) => runCli(cwd, command.split(" "), env);
  await octopii("certs secret --cluster app --out app.secret");
  const getEnvironment = (id: number) => ({
    ...process.env,
    NODE_ENV: "production",
    ADMIN_TOKEN: "secret",
    PORT: String(ports[id]),
    OCTOPII_HTTP: id === 1 ? String(ports[0]) : "",
    OCTOPII_ID: String(id),
    OCTOPII_LOG_JSON: "true",
    OCTOPII_LOG_LEVEL: "info",
    NODE_NO_WARNINGS: "1",
    OCTOPII_CLUSTER: "app",
    OCTOPII_MEMBERS: members.map((member) => `${member.id}=${member.address}`).join(),
    OCTOPII_DIRECTORY: join(cwd, "data", String(id)),
    OCTOPII_SECRET_FILE: "app.secret",
  });
  const lines: string[] = [];
  const record = (line: string) => {
    lines.push(line);
    if (process.env.SHOW_NODE_LOGS) console.error(line);
  };
  const children = new Map<number, ChildProcess>();
  const start = async (id: number) => {
    const env = getEnvironment(id);
    const args = ["src/server.ts"];
    const child = spawn(process.execPath, args, { cwd, env });
    for (const input of [child.stdout, child.stderr]) {
      // Node 3 must serve although the reader of its log has gone.
      if (id === 3) input.destroy();
      else createInterface({ input }).on("line", record);
    }
    onTestFinished(() => kill(child));
    children.set(id, child);
    await expect
      .poll(() => send(id, "GET", "/ops/readyz"), patiently)
      .toEqual({ status: 200, text: "" });
  };
  await Promise.all(ids.map((id) => start(id)));
  for (const path of ["/ops/", "/ops/metrics"]) {
    expect((await send(1, "GET", path)).status).toBe(404);
    expect((await send(0, "GET", path)).status).toBe(200);
  }
  expect((await issue("dev")).status).toBe(401);

  const headers = { "Licence-Key": JSON.parse((await issue("secret")).text).key };
  const acknowledged: object[] = [];
  const activate = async (id: number, name: string) => {
    const response = await call(id, "PUT", `/devices/${name}`, headers);
    expect.soft(response.status, response.text).toBe(200);
    acknowledged.push({ name, ...JSON.parse(response.text) });
  };
  const expectAllWrites = async () => {
    for (const id of ids) {
      const read = async () =>
        new Set(JSON.parse((await send(id, "GET", "/licence", headers)).text).devices);
      await expect.poll(read).toEqual(new Set(acknowledged));
      const refused = await call(id, "PUT", "/devices/old-4", headers);
      expect(refused).toEqual({ status: 409, text: '{"code":"BAD_NAME","message":"Bad name."}' });
    }
  };
  for (const id of ids) await activate(id, `old-${id}`);

  for (const [before, after] of edits) editFile(join(cwd, "src/licences.ts"), before, after);
  for (const id of ids) {
    let isRestarting = true;
    // The pauses grow, so that a slow restart stays under load and does not use up the seats.
    const writers = ids.map(async (writer) => {
      for (let count = 0; isRestarting && count < 100; count++) {
        await activate(writer, `device-${id}-${writer}-${count}`);
        await sleep(count * 5);
      }
    });
    const child = children.get(id) as ChildProcess;
    child.kill();
    try {
      expect(await once(child, "exit")).toEqual([0, null]);
      await start(id);
      await activate(id, `after-${id}`);
    } finally {
      isRestarting = false;
      await Promise.all(writers);
    }
  }
  await expectAllWrites();

  await octopii("backup today.backup", getEnvironment(1));
  await Promise.all([...children.values()].map(kill));
  rmSync(join(cwd, "data"), { recursive: true });
  await octopii("backup verify today.backup");
  await Promise.all(ids.map((id) => octopii("restore today.backup", getEnvironment(id))));
  await Promise.all(ids.map((id) => start(id)));
  await activate(1, "restored");
  await expectAllWrites();
  expect(lines.map((line) => JSON.parse(line).message)).toEqual(
    expect.arrayContaining(["Cluster bootstrapped", expect.stringContaining("listening on")]),
  );
}, 480_000);
