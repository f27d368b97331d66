import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { readText } from "../../shared/files.ts";
import { findProgram } from "../../shared/find-program.ts";
import { type ApiServer, startApiServer } from "../api-server.ts";
import { deployDirectory, renderChart } from "../manifest.ts";
import { createShell, type Shell } from "../shell.ts";

const required = { image: "octopii", secretName: "shop" };
const render = (values: object) => renderChart("shop", { ...required, ...values });

/** Skips the tests of the current suite if a program is missing. Returns whether they run. */
function requirePrograms(...names: string[]): boolean {
  const missing = names.find((name) => findProgram(name) === null);
  beforeEach(({ skip }) => {
    skip(missing !== undefined, `${missing} is not installed. Run .ci/install-tools.`);
  });
  return missing === undefined;
}

describe("the rendered chart", () => {
  requirePrograms("helm");

  it("selects only the pods of its release, and has no Secret", () => {
    const rules = readText(deployDirectory, "prometheus/alerts.yml");
    const manifest = render({ monitoring: { enabled: true, rules } });
    const matchLabels = manifest.StatefulSet.spec.template.metadata.labels;
    expect(matchLabels).toMatchObject({ "app.kubernetes.io/instance": "shop" });
    expect(manifest).toMatchObject({
      StatefulSet: { spec: { serviceName: "shop" } },
      Service: { metadata: { name: "shop" }, spec: { clusterIP: "None", selector: matchLabels } },
      PodDisruptionBudget: { spec: { maxUnavailable: 1, selector: { matchLabels } } },
      PodMonitor: { spec: { selector: { matchLabels } } },
      PrometheusRule: { spec: parse(rules) },
    });
    expect(manifest).not.toHaveProperty("Secret");
  });

  it("configures, probes and scrapes an application", () => {
    const { StatefulSet, PodMonitor } = render({
      application: { port: 3000 },
      monitoring: { enabled: true },
      backup: { destination: "s3://a/b?region=c&endpoint=d", publicKey: "age1a\nage1b" },
      bootstrap: false,
      env: { OCTOPII_MAX_DATA_BYTES: 1e9 },
    });
    const [{ env, ports, readinessProbe }] = StatefulSet.spec.template.spec.containers;
    expect(Object.fromEntries(env.map(({ name, value }) => [name, value]))).toMatchObject({
      PORT: "3000",
      OCTOPII_HTTP: "[::]:7700",
      OCTOPII_BOOTSTRAP: "false",
      OCTOPII_BACKUP: "s3://a/b?region=c&endpoint=d",
      OCTOPII_BACKUP_PUBLIC_KEY: "age1a\nage1b",
      OCTOPII_MAX_DATA_BYTES: "1000000000",
    });
    expect(ports).toContainEqual({ name: "http", containerPort: 3000, protocol: "TCP" });
    expect(readinessProbe.httpGet).toEqual({ path: "/ops/readyz", port: "http" });
    expect(ports).toContainEqual({ name: "ops", containerPort: 7700, protocol: "TCP" });
    expect(PodMonitor?.spec).toMatchObject({
      podMetricsEndpoints: [{ port: "ops", path: "/ops/metrics" }],
    });
  });

  it.each([
    [{}, 5],
    [{ drainSeconds: 40 }, 40],
  ])("delays SIGTERM while an application's traffic drains (%j)", (values, seconds) => {
    const { StatefulSet } = render({ application: { port: 3000, ...values } });
    expect(StatefulSet.spec.template.spec).toMatchObject({
      terminationGracePeriodSeconds: 30 + seconds,
      containers: [{ lifecycle: { preStop: { exec: { command: ["sleep", String(seconds)] } } } }],
    });
  });

  it.each([
    [{}, 1000],
    [{ userId: null }, 1000],
    [{ userId: 1_000_680_000 }, 1_000_680_000],
    [{ userId: "auto" }, undefined],
  ])("selects the pods' user (%j)", (values, id) => {
    expect(render(values).StatefulSet.spec.template.spec).toHaveProperty("securityContext", {
      runAsNonRoot: true,
      ...(id && { runAsUser: id, runAsGroup: id, fsGroup: id }),
      fsGroupChangePolicy: "OnRootMismatch",
      seccompProfile: { type: "RuntimeDefault" },
    });
  });

  it("has no policy by default, and a memory limit only on request", () => {
    const limit = "StatefulSet.spec.template.spec.containers.0.resources.limits.memory";
    const manifest = render({});
    expect(Object.keys(manifest).join()).not.toContain("Policy");
    expect(manifest).not.toHaveProperty(limit);
    expect(render({ resources: { limits: { memory: "4Gi" } } })).toHaveProperty(limit, "4Gi");
  });

  it("opens only the application's port to sources that are not listed", () => {
    const select = (name: string) => ({
      podSelector: {
        matchLabels: { "app.kubernetes.io/name": name, "app.kubernetes.io/instance": "shop" },
      },
    });
    const own = [select("octopii"), select("octopii-admin")];
    const ports = ["UDP", "TCP"].map((protocol) => ({ port: 7001, protocol }));
    expect(render({ networkPolicy: { enabled: true } }).NetworkPolicy?.spec).toEqual({
      ...select("octopii"),
      policyTypes: ["Ingress"],
      ingress: [{ ports, from: own }],
    });
    const clients = [select("web")];
    const monitoring = [select("prometheus")];
    const { NetworkPolicy } = render({
      application: { port: 3000 },
      networkPolicy: { enabled: true, clients, monitoring },
    });
    expect(NetworkPolicy).toHaveProperty("spec.ingress", [
      { ports, from: [...own, ...clients] },
      { ports: [{ port: 7700, protocol: "TCP" }], from: monitoring },
      { ports: [{ port: 3000, protocol: "TCP" }] },
    ]);
  });

  it.each([
    [{ networkPolicy: { enabled: true }, monitoring: { enabled: true } }, "block Prometheus"],
    [{ image: "" }, "--reuse-values"],
    [{ secretName: "" }, "exactly one"],
    [{ certificates: { secretName: "tls" } }, "exactly one"],
    [{ application: { port: 7700 } }, "port"],
    [{ replicas: 2 }, "replicas"],
    [{ replicaCount: 5 }, "replicaCount"],
    [{ backup: { destination: "/tmp/backups" } }, "destination"],
    [{ backup: { destination: "s3://a", claimName: "b" } }, "both set"],
    [{ backup: { publicKey: "age1a" } }, "no backup"],
    [{ env: { OCTOPII_DISCOVERY_SIZE: 1 } }, "env.OCTOPII_DISCOVERY_SIZE"],
    [{ env: { OCTOPII_DIRECTORY: "/tmp" } }, "env.OCTOPII_DIRECTORY"],
  ])("refuses %j", (values, message) => {
    expect(() => render(values)).toThrow(message);
  });
});

describe("the chart on an API server", { timeout: 300_000 }, () => {
  const canRun = requirePrograms("helm", "kubectl", "etcd", "kube-apiserver");
  const chart = "deploy/chart --set image=octopii,secretName=shop";
  const directory = createSuiteDirectory();
  let server: ApiServer;
  let shell: Shell;

  beforeAll(async () => {
    if (!canRun) return;
    server = await startApiServer(directory);
    await server.waitUntilReady();
    const labels = Object.fromEntries(
      ["enforce", "warn"].map((mode) => [`pod-security.kubernetes.io/${mode}`, "restricted"]),
    );
    await server.post("/api/v1/namespaces", { metadata: { name: "shop", labels } });
    shell = createShell(server);
    await shell("kubectl config set-context --current --namespace=shop");
  }, 180_000);

  afterAll(() => server?.close());

  function dryRun(resource: { apiVersion: string; kind: string; spec: unknown }) {
    const { apiVersion, kind } = resource;
    const group = apiVersion === "v1" ? "/api/v1" : `/apis/${apiVersion}`;
    const path = `${group}/namespaces/shop/${kind.toLowerCase()}s`;
    return server.post(`${path}?dryRun=All&fieldValidation=Strict`, resource);
  }

  async function createClaim(name: string): Promise<void> {
    const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
    const path = "/api/v1/namespaces/shop/persistentvolumeclaims";
    await server.post(path, { metadata: { name }, spec });
  }

  it.each([
    {},
    { maintenance: true },
    {
      secretName: "",
      certificates: { secretName: "tls", adminSecretName: "admin" },
      application: { port: 3000 },
      storage: { size: "1Ti", className: "fast" },
      backup: { claimName: "backups" },
      imagePullSecrets: ["registry"],
      env: { OCTOPII_BACKUP_PRUNE: false },
      envFrom: [{ secretRef: { name: "aws" } }],
      podAnnotations: { team: "shop" },
      serviceAccountName: "shop",
      nodeSelector: { disk: "ssd" },
      tolerations: [{ operator: "Exists" }],
      affinity: { nodeAffinity: {} },
      volumes: [{ name: "cache", emptyDir: {} }],
      volumeMounts: [{ name: "cache", mountPath: "/cache" }],
    },
  ])("passes a strict dry run under the restricted pod security standard (%#)", async (values) => {
    const manifest = render(values);
    const { template } = manifest.StatefulSet.spec;
    // The server checks the mounts of a pod template only when a pod is created from it.
    const data = { name: "data", persistentVolumeClaim: { claimName: "data-shop-0" } };
    const spec = { ...template.spec, volumes: [...template.spec.volumes, data] };
    const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "shop-0" }, spec };
    for (const resource of [...Object.values(manifest), pod]) {
      const { status, warning, body } = await dryRun(resource);
      expect({ status, warning }, body).toEqual({ status: 201, warning: undefined });
    }
    expect((await dryRun({ ...pod, spec: { ...spec, hostNmae: "a" } })).status).toBe(400);
    expect((await dryRun({ ...pod, spec: { ...spec, securityContext: {} } })).status).toBe(403);
  });

  it("refuses to change replicas in an upgrade, a rollback or an applied manifest", async () => {
    await shell(`helm install a ${chart},replicas=1,application.port=3000`);
    await expect(shell(`helm upgrade a ${chart}`)).rejects.toThrow("--cascade=foreground");
    await shell(`kubectl delete statefulset a; helm upgrade a ${chart}`);
    await expect(shell(`helm upgrade a ${chart},replicas=1`)).rejects.toThrow("from 3 to 1");
    await expect(shell(`helm upgrade a ${chart},replicas=5`)).rejects.toThrow(
      /octopii status --timeout 60 &&\s+kubectl .* delete statefulset/,
    );
    const apply = `helm template a ${chart},replicas=1 | kubectl apply -f -`;
    for (const script of ["helm rollback a 1", apply])
      await expect(shell(script)).rejects.toThrow(/StatefulSet.* is invalid/);
    expect(await shell("kubectl get statefulset a -o jsonpath={.spec.replicas}")).toBe("3");
    await shell(`helm upgrade a ${chart},image=newer`);

    await shell("kubectl scale statefulset a --replicas=5");
    await expect(shell(`helm upgrade a ${chart}`)).rejects.toThrow("members remove 5");
  });

  it("refuses kubectl scale under the admission policy, for that release only", async () => {
    const guarded = `${chart},admissionPolicy.enabled=true,networkPolicy.enabled=true`;
    await shell(`helm install e ${guarded}; helm install f ${chart}
      helm install e ${chart} --namespace=default`);
    // The server loads a new policy in the background.
    const tryScale = () => shell("kubectl scale sts e --replicas=1 --dry-run=server").catch(String);
    await expect.poll(tryScale, { timeout: 120_000, interval: 500 }).toContain("Raft voters");
    for (const command of [
      "scale sts e --replicas=0",
      "scale sts e --replicas=5 --current-replicas=3",
      `patch sts e --patch='{"spec":{"replicas":1}}'`,
    ])
      await expect(shell(`kubectl ${command}`)).rejects.toThrow("Raft voters");
    await shell(`kubectl scale sts f --replicas=1; kubectl -n default scale sts e --replicas=1
      helm upgrade e ${guarded},image=newer
      kubectl delete sts e; helm upgrade e ${guarded},replicas=5`);
    expect(await shell("kubectl get sts e -o jsonpath={.spec.replicas}")).toBe("5");
  });

  it("prints steps that delete no volume once a command has failed", async () => {
    await shell(`helm install c ${chart}`);
    const refusal = await shell(`! helm upgrade c ${chart},replicas=1 2>&1`);
    const steps = refusal.match(/^ +kubectl .*/gm)?.join("\n");
    const commands = [
      "exec c-0 -- octopii members remove 3",
      "exec c-0 -- octopii members remove 2",
      "delete statefulset c --cascade=orphan",
      "delete pod c-2 c-1",
      "exec c-0 -- octopii status --timeout 60",
      "delete pvc data-c-2 data-c-1",
    ];
    for (const [index, failing] of commands.entries()) {
      const kubectl = `kubectl() { shift 2; echo "$*"; [ "$*" != "${failing}" ]; }`;
      // A terminal runs the next pasted line after an error.
      const output = await shell(`set +e\n${kubectl}\n${steps}\ntrue`);
      expect(output.trimEnd().split("\n")).toEqual(commands.slice(0, index + 1));
    }
  });

  it("refuses an upgrade while kubectl scale has stopped members", async () => {
    await shell(`helm install d ${chart}; kubectl scale statefulset d --replicas=1`);
    await expect(shell(`helm upgrade d ${chart},replicas=1`)).rejects.toThrow("d --replicas=3");
    await shell("kubectl scale statefulset d --replicas=3");
    await shell(`helm upgrade d ${chart}`);
    // Scaling to 4 and back leaves this claim, and its voter.
    await createClaim("data-d-3");
    await expect(shell(`helm upgrade d ${chart}`)).rejects.toThrow("claim data-d-3");
  });

  it("refuses to install fewer replicas than the release has left volumes", async () => {
    // The second claim belongs to the release b-4.
    for (const name of ["data-b-1", "data-b-4-4"]) await createClaim(name);
    await expect(shell(`helm install b ${chart},replicas=1`)).rejects.toThrow("claim data-b-1");
    await shell(`helm install b ${chart}`);
  });
});
