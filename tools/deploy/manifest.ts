import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { findProgram } from "../shared/find-program.ts";
import { repositoryRoot } from "../shared/root.ts";

export const deployDirectory: string = join(repositoryRoot, "deploy");

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
  readonly periodSeconds: number;
  readonly failureThreshold?: number;
}

export interface Container {
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
  }[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
}

export interface PodSpec {
  readonly terminationGracePeriodSeconds: number;
  readonly securityContext: Readonly<Record<"runAsUser" | "runAsGroup" | "fsGroup", number>>;
  readonly containers: readonly [Container];
  readonly volumes: readonly unknown[];
}

export interface Resource<Spec = unknown> {
  readonly apiVersion: string;
  readonly kind: string;

  readonly spec: Spec;
}

/** The resources of a release. The types list only the fields that the tests read. */
export interface Manifest {
  readonly StatefulSet: Resource<{
    readonly template: { readonly metadata: { readonly labels: unknown }; readonly spec: PodSpec };
  }>;
  readonly [kind: string]: Resource;
}

/**
 * Renders the chart in the namespace `shop`, and returns the first resource of each kind.
 * @throws with Helm's message if the chart refuses the values.
 */
export function renderChart(release: string, values: object): Manifest {
  const args = ["template", release, join(deployDirectory, "chart"), "-n=shop", "--values=-"];
  const options = { input: JSON.stringify(values), encoding: "utf8", stdio: "pipe" } as const;
  const text = execFileSync(findProgram("helm") ?? "helm", args, options);
  const resources = parseAllDocuments(text).map((document) => document.toJS());
  return Object.fromEntries(resources.toReversed().map((resource) => [resource.kind, resource]));
}
