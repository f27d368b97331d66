import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { repositoryRoot } from "../shared/root.js";

export const deployDirectory: string = join(repositoryRoot, "deploy");

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

export interface Container {
  readonly args: readonly string[];
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
  }[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
  readonly securityContext: { readonly readOnlyRootFilesystem: boolean };
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
}

export interface SecretVolume {
  readonly secretName: string;
  readonly defaultMode: number;
}

export interface PodSpec {
  readonly terminationGracePeriodSeconds: number;
  readonly securityContext: Readonly<Record<"runAsUser" | "runAsGroup" | "fsGroup", number>>;
  readonly containers: readonly [Container];
  readonly volumes: readonly {
    readonly name: string;
    readonly secret: SecretVolume;
  }[];
}

interface Resource<Spec = unknown> {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: Spec;
}

/** Parses a file in deploy/kubernetes. */
export function readResources(file: string): Resource[] {
  const text = readFileSync(join(deployDirectory, "kubernetes", file), "utf8");
  return parseAllDocuments(text).map((document) => document.toJS());
}

const findResource = <Spec>(kind: string): Resource<Spec> =>
  readResources("octopii.yaml").find((resource) => resource.kind === kind) as Resource<Spec>;

// The types list only the fields that the tests read.
export const service = findResource<{
  readonly publishNotReadyAddresses?: boolean;
  readonly selector: unknown;
}>("Service");
export const disruptionBudget = findResource<unknown>("PodDisruptionBudget");
export const statefulSet = findResource<{
  readonly serviceName: string;
  readonly replicas: number;
  readonly podManagementPolicy?: string;
  readonly template: { readonly metadata: { readonly labels: unknown }; readonly spec: PodSpec };
}>("StatefulSet");
