import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAuthority, readCertificate } from "@octopii/certificates";
import { createStoreNode, defineStore } from "@octopii/store";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { Registry } from "prom-client";
import { expect, onTestFinished, test } from "vitest";
import { createHttpHandler, serveHttp } from "../../src/index.ts";
import { createDirectory, requireProgram, rulesFile } from "./programs.ts";
import { collect, read } from "./support.ts";

const cluster = "test";
const definition = defineStore({ name: "test", commands: { ping: () => 1 } });
const slowly = { timeout: 90_000, interval: 100 };
const limits = { timeout: 180_000 };

const reserveAddress = async (): Promise<string> => `127.0.0.1:${await reservePort()}`;

/** Starts real nodes on loopback, and commits one command. */
async function startNodes(size: number) {
  const real = await createRealCluster({ size, cluster });
  const nodes = await real.start((options) => createStoreNode(definition, options));
  await nodes[0]?.commands.ping(undefined, { timeoutMs: 60_000 });
  return { ...real, nodes };
}

/** Returns a function that runs a query and returns the labels of the results. */
async function startPrometheus(program: string, targets: readonly string[]) {
  const directory = createDirectory();
  const config = {
    global: { scrape_interval: "2s", evaluation_interval: "500ms" },
    rule_files: [rulesFile],
    scrape_configs: [{ job_name: "octopii", static_configs: [{ targets }] }],
  };
  writeFileSync(join(directory, "prometheus.yml"), JSON.stringify(config));
  const address = await reserveAddress();
  const flags = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", "--log.level=error"];
  const child = spawn(program, [...flags, `--web.listen-address=${address}`], {
    cwd: directory,
    stdio: ["ignore", "ignore", "inherit"],
  });
  const exited = once(child, "exit");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  return async (query: string): Promise<object[]> => {
    const response = await fetch(
      `http://${address}/api/v1/query?${new URLSearchParams({ query })}`,
    );
    const { data } = (await response.json()) as { data: { result: { metric: object }[] } };
    return data.result.map(({ metric }) => metric);
  };
}

test("exports metrics that pass promtool's lint", limits, async (context) => {
  const promtool = requireProgram("promtool", context);
  const registry = new Registry();
  for (const node of (await startNodes(2)).nodes) collect(node, registry);
  await expect.poll(() => read(registry, "disk_free_bytes"), slowly).toHaveLength(2);
  const options = { input: await registry.metrics(), encoding: "utf8" } as const;
  const { status, stdout, stderr } = spawnSync(promtool, ["check", "metrics"], options);
  expect({ status, output: stdout + stderr }).toEqual({ status: 0, output: "" });
});

test("reports the expiry of the certificate in use and of its issuer", limits, async () => {
  const registry = new Registry();
  const { nodes, authority, issueNode } = await startNodes(1);
  for (const node of nodes) {
    collect(node, registry);
    const renewed = await issueNode(1, 200);
    const other = await createAuthority({ cluster, validityDays: 20_000 });
    const authorities = other.certificate + authority.certificate;
    await node.cluster.replaceCredentials({ ...renewed, authorities });
    for (const [kind, { certificate }] of Object.entries({ node: renewed, authority }))
      expect(await read(registry, "certificate_expiration_timestamp_seconds", { kind })).toEqual([
        readCertificate(certificate).notAfterMs / 1000,
      ]);
  }
});

test("fires the no-leader alert in Prometheus when the quorum is lost", limits, async (context) => {
  const program = requireProgram("prometheus", context);
  const { nodes } = await startNodes(3);
  const targets = [];
  for (const node of nodes) {
    const server = await serveHttp(createHttpHandler(node), 0);
    onTestFinished(() => server.close());
    targets.push(new URL(server.url).host);
  }
  const query = await startPrometheus(program, targets);
  await expect.poll(() => query("octopii_node_has_leader == 1"), slowly).toHaveLength(3);
  const firing = 'ALERTS{alertname="OctopiiNoLeader",alertstate="firing"}';
  expect(await query(firing)).toEqual([]);

  await Promise.all(nodes.slice(1).map((node) => node.close()));
  const alert = { cluster, node: "1", severity: "critical" };
  await expect.poll(() => query(firing), slowly).toMatchObject([alert]);
});
