import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { describe, expect, it, type TestContext } from "vitest";
import { getMigrationLimits } from "../../../packages/core/src/cluster/leadership/leader-pause.ts";
import { resolveNodeOptions } from "../../../packages/core/src/options/resolve-options.ts";
import { readText } from "../../shared/files.ts";
import { findProgram } from "../../shared/find-program.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { deployDirectory, type PodSpec, renderChart } from "../manifest.ts";

const read = (file: string): string => readText(deployDirectory, file);

function requireProgram(name: string, { skip }: TestContext): string {
  return findProgram(name) ?? skip(`${name} is not installed. Run .ci/install-tools.`);
}

function renderPod(context: TestContext): PodSpec {
  requireProgram("helm", context);
  const { StatefulSet } = renderChart("shop", { image: "octopii", secretName: "shop" });
  return StatefulSet.spec.template.spec;
}

describe("the files in deploy/", () => {
  it("wait longer than the default closeTimeoutMs before they kill a node", (context) => {
    const path = join(repositoryRoot, "packages/core/src/types/node-options.ts");
    const documented = /deadline of `close\(\)`. Default: ([\d,]+)/.exec(readText(path));
    const seconds = [
      renderPod(context).terminationGracePeriodSeconds,
      Number(/stop_grace_period: (\d+)s/.exec(read("compose.yaml"))?.[1]),
      Number(/TimeoutStopSec=(\d+)$/m.exec(read("systemd/octopii@.service"))?.[1]),
    ];
    const closeTimeoutMs = Number(documented?.[1]?.replaceAll(",", ""));
    expect(Math.min(...seconds) * 1_000).toBeGreaterThan(closeTimeoutMs);
  });

  it("outlast the longest migration that the default options permit", (context) => {
    const members = [{ id: 1, address: "127.0.0.1:7101" }];
    const options = { cluster: "shop", id: 1, members, directory: "data" };
    const { requestTimeoutMs } = resolveNodeOptions(options, true);
    const { trialMs, runMs } = getMigrationLimits(requestTimeoutMs);
    const applyMarginMs = 30_000;
    const blockedMs = trialMs + runMs + applyMarginMs;

    const [{ startupProbe, livenessProbe }] = renderPod(context).containers;
    // The first probe can fail as soon as the block begins.
    for (const { periodSeconds, failureThreshold = 3 } of [startupProbe, livenessProbe])
      expect((failureThreshold - 1) * periodSeconds * 1_000).toBeGreaterThanOrEqual(blockedMs);
    // Compose restarts no unhealthy container, but "up --wait" fails after the start period.
    for (const folder of [".", "../examples/starter", "../examples/nextjs"]) {
      const minutes = Number(/start_period: (\d+)m$/m.exec(read(`${folder}/compose.yaml`))?.[1]);
      expect(minutes * 60_000, folder).toBeGreaterThanOrEqual(blockedMs);
    }
  });

  it("run the image as the user of the StatefulSet", (context) => {
    const { runAsUser, runAsGroup } = renderPod(context).securityContext;
    expect(read("Dockerfile")).toContain(`\nUSER ${runAsUser}:${runAsGroup}\n`);
  });

  it.for([
    ["deploy", "octopii"],
    ["examples/starter", "app"],
    ["examples/nextjs", "app"],
  ] as const)("pass docker compose config in %s", ([folder, prefix], context) => {
    const directory = createTestDirectory();
    const file = join(directory, "compose.yaml");
    writeFileSync(file, readFileSync(join(repositoryRoot, folder, "compose.yaml")));
    writeFileSync(join(directory, "secret.env"), "OCTOPII_SECRET=text\n");
    const { status, stdout, stderr } = spawnSync(
      requireProgram("docker-compose", context),
      ["--file", file, "config", "--format", "json"],
      { encoding: "utf8" },
    );
    expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
    const { services } = JSON.parse(stdout);
    for (const hostname of [0, 1, 2].map((index) => `${prefix}-${index}`)) {
      expect(services[hostname].environment.OCTOPII_SECRET).toBe("text");
      const [name] = services[hostname].environment.OCTOPII_DISCOVERY_NAME.split(":");
      const networks = { default: { aliases: [name, `${hostname}.${name}`] } };
      expect(services[hostname]).toMatchObject({ hostname, networks, read_only: true });
    }
  });

  it("pass systemd-analyze verify, which reports a misspelled setting", (context) => {
    const program = requireProgram("systemd-analyze", context);
    const path = join(createTestDirectory(), "octopii@1.service");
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
});
