import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, type TestContext } from "vitest";
import { parse } from "yaml";
import { findProgram } from "../../shared/find-program.js";
import { repositoryRoot } from "../../shared/root.js";
import { startApiServer } from "../api-server.js";
import {
  deployDirectory,
  disruptionBudget,
  readResources,
  service,
  statefulSet,
} from "../manifest.js";

const read = (file: string): string => readFileSync(join(deployDirectory, file), "utf8");
const { template } = statefulSet.spec;

function requireProgram(name: string, { skip }: TestContext): string {
  return findProgram(name) ?? skip(`${name} is not installed. Run .ci/install-tools.`);
}

function createDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "octopii-deploy-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

describe("the files in deploy/", () => {
  it("wait longer than the default closeTimeoutMs before they kill a node", () => {
    const path = join(repositoryRoot, "packages/core/src/types/node-options.ts");
    const documented = /deadline of `close\(\)`. Default: ([\d,]+)/.exec(
      readFileSync(path, "utf8"),
    );
    const seconds = [
      template.spec.terminationGracePeriodSeconds,
      Number(/stop_grace_period: (\d+)s/.exec(read("compose.yaml"))?.[1]),
      Number(/TimeoutStopSec=(\d+)$/m.exec(read("systemd/octopii@.service"))?.[1]),
    ];
    const closeTimeoutMs = Number(documented?.[1]?.replaceAll(",", ""));
    expect(Math.min(...seconds) * 1_000).toBeGreaterThan(closeTimeoutMs);
  });

  it("run the image as the user of the StatefulSet", () => {
    const { runAsUser, runAsGroup } = template.spec.securityContext;
    expect(read("Dockerfile")).toContain(`\nUSER ${runAsUser}:${runAsGroup}\n`);
  });

  it("select the pods in the service and in a budget of one disruption", () => {
    const { labels } = template.metadata;
    expect(service.metadata.name).toBe(statefulSet.spec.serviceName);
    expect(service.spec).toMatchObject({ clusterIP: "None", selector: labels });
    expect(disruptionBudget.spec).toEqual({ maxUnavailable: 1, selector: { matchLabels: labels } });
  });

  it("pass docker compose config", (context) => {
    const { status, stdout, stderr } = spawnSync(
      requireProgram("docker-compose", context),
      ["--file", join(deployDirectory, "compose.yaml"), "config", "--format", "json"],
      { encoding: "utf8" },
    );
    expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
    const { services } = JSON.parse(stdout);
    for (const hostname of ["octopii-0", "octopii-1", "octopii-2"]) {
      const [name] = services[hostname].environment.OCTOPII_DISCOVERY_NAME.split(":");
      const networks = { default: { aliases: [name, `${hostname}.${name}`] } };
      expect(services[hostname]).toMatchObject({ hostname, networks, read_only: true });
    }
  });

  it("pass systemd-analyze verify, which reports a misspelled setting", (context) => {
    const program = requireProgram("systemd-analyze", context);
    const path = join(createDirectory(), "octopii@1.service");
    const verify = (unit: string) => {
      writeFileSync(path, unit);
      const { status, stderr } = spawnSync(program, ["verify", path], { encoding: "utf8" });
      // The output also covers the machine's own units.
      return { status, problems: stderr.split("\n").filter((line) => line.includes("octopii")) };
    };
    const unit = read("systemd/octopii@.service");
    expect(verify(unit)).toEqual({ status: 0, problems: [] });
    expect(verify(unit.replace("Restart=", "Restrat=")).problems).toHaveLength(1);
  });

  it("pass a strict server-side dry run under the restricted pod security standard", {
    timeout: 180_000,
  }, async (context) => {
    const etcd = requireProgram("etcd", context);
    const apiServer = requireProgram("kube-apiserver", context);
    const server = await startApiServer({ etcd, apiServer }, createDirectory());
    onTestFinished(() => server.close());
    await server.waitUntilReady();
    const labels = Object.fromEntries(
      ["enforce", "warn"].map((mode) => [`pod-security.kubernetes.io/${mode}`, "restricted"]),
    );
    await server.post("/api/v1/namespaces", { metadata: { name: "shop", labels } });
    const dryRun = (resource: { apiVersion: string; kind: string; spec: unknown }) => {
      const { apiVersion, kind } = resource;
      const group = apiVersion === "v1" ? "/api/v1" : `/apis/${apiVersion}`;
      const path = `${group}/namespaces/shop/${kind.toLowerCase()}s`;
      return server.post(`${path}?dryRun=All&fieldValidation=Strict`, resource);
    };
    // The server checks the mounts of a pod template only when a pod is created from it.
    const data = { name: "data", persistentVolumeClaim: { claimName: "data-octopii-0" } };
    const spec = { ...template.spec, volumes: [...template.spec.volumes, data] };
    const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "octopii-0" }, spec };
    for (const resource of [...["octopii.yaml", "admin.yaml"].flatMap(readResources), pod]) {
      const { status, warning, body } = await dryRun(resource);
      expect({ status, warning }, body).toEqual({ status: 201, warning: undefined });
    }
    expect((await dryRun({ ...pod, spec: { ...spec, hostNmae: "a" } })).status).toBe(400);
    expect((await dryRun({ ...pod, spec: { ...spec, securityContext: {} } })).status).toBe(403);

    const path = "/apis/apps/v1/namespaces/shop/statefulsets";
    await server.post(path, statefulSet);
    const patch = parse(read("maintenance-patch.yaml"));
    const patched = await server.patch(`${path}/octopii?fieldValidation=Strict`, patch);
    expect(patched, patched.body).toMatchObject({ status: 200, warning: undefined });
    const [container] = template.spec.containers;
    const [idle] = JSON.parse(patched.body).spec.template.spec.containers;
    const { env, volumeMounts } = container;
    expect(idle).toMatchObject({ command: ["sleep"], args: ["infinity"], env, volumeMounts });
    expect(Object.keys(idle).filter((field) => field.endsWith("Probe"))).toEqual([]);
    // `kubectl apply` reverts only the fields that the manifest has.
    const fields = Object.keys(patch.spec.template.spec.containers[0]);
    expect(Object.keys(container)).toEqual(expect.arrayContaining(fields));
  });
});
