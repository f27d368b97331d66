import { type ChildProcess, spawn } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { findProgram } from "../shared/find-program.ts";

interface ApiResponse {
  readonly status: number | undefined;
  readonly warning: string | undefined;
  readonly body: string;
}

/** A kube-apiserver on loopback. It has no controllers and no nodes. */
export interface ApiServer {
  /** The path of an administrator's kubeconfig file. */
  readonly kubeconfig: string;

  /** Resolves once the server is ready. Rejects with its log if it exits or takes 150 s. */
  waitUntilReady(): Promise<void>;
  post(path: string, resource: unknown): Promise<ApiResponse>;
  get(path: string): Promise<ApiResponse>;
  close(): Promise<void>;
}

/** Starts the server and its etcd, with their files in `directory`. */
export async function startApiServer(directory: string): Promise<ApiServer> {
  const token = randomUUID();
  const port = await reservePort();
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  writeFileSync(join(directory, "account.key"), privateKey.export({ type: "sec1", format: "pem" }));
  writeFileSync(join(directory, "tokens.csv"), `${token},admin,admin,system:masters\n`);
  const kubeconfig = join(directory, "kubeconfig");
  writeFileSync(kubeconfig, formatKubeconfig(port, token));
  let log = "";
  const children = [
    ["etcd", ...etcdArguments],
    ["kube-apiserver", `--secure-port=${port}`, ...apiServerArguments],
  ].map(([program = "", ...args]) => {
    const child = spawn(findProgram(program) ?? program, args, {
      cwd: directory,
      stdio: ["ignore", "ignore", "pipe"],
    });
    child.stderr.on("data", (chunk) => {
      log = `${log}${chunk}`.slice(-4_000);
    });
    process.once("exit", () => child.kill("SIGKILL"));
    return child;
  });
  const send = async (method: string, path: string, resource?: unknown): Promise<ApiResponse> => {
    const outgoing = request(`https://127.0.0.1:${port}${path}`, {
      method,
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
      ca: readFileSync(join(directory, "apiserver.crt")),
      agent: false,
    });
    const [response] = await once(outgoing.end(JSON.stringify(resource)), "response");
    const { statusCode: status, headers } = response;
    return { status, warning: headers.warning, body: await text(response) };
  };
  return {
    kubeconfig,
    async waitUntilReady() {
      const end = performance.now() + 150_000;
      while ((await send("GET", "/readyz").catch(() => null))?.status !== 200) {
        if (!children.every(isRunning) || performance.now() > end)
          throw new Error(`The API server did not start:\n${log}`);
        await sleep(200);
      }
    },
    post: (path, resource) => send("POST", path, resource),
    get: (path) => send("GET", path),
    async close() {
      const running = children.filter(isRunning);
      for (const child of running) child.kill("SIGKILL");
      await Promise.all(running.map((child) => once(child, "exit")));
    },
  };
}

const formatKubeconfig = (port: number, token: string): string => `apiVersion: v1
kind: Config
current-context: test
contexts: [{ name: test, context: { cluster: test, user: admin } }]
users: [{ name: admin, user: { token: "${token}" } }]
clusters:
  - name: test
    cluster: { server: "https://127.0.0.1:${port}", certificate-authority: apiserver.crt }
`;

// etcd requires the form HOST:PORT even for the file name of a Unix socket.
const etcdUrl = "unix://etcd:0";
const etcdArguments = [
  `--listen-client-urls=${etcdUrl}`,
  `--advertise-client-urls=${etcdUrl}`,
  "--listen-peer-urls=unix://peer:0",
];
const apiServerArguments = [
  `--etcd-servers=${etcdUrl}`,
  "--watch-cache=false",
  "--bind-address=127.0.0.1",
  "--advertise-address=127.0.0.1",
  "--endpoint-reconciler-type=none",
  "--kubelet-preferred-address-types=InternalIP",
  "--cert-dir=.",
  "--token-auth-file=tokens.csv",
  "--service-cluster-ip-range=10.96.0.0/24",
  "--service-account-issuer=https://kubernetes.default.svc",
  "--service-account-key-file=account.key",
  "--service-account-signing-key-file=account.key",
  // No controller creates the default service account.
  "--disable-admission-plugins=ServiceAccount",
];

const isRunning = ({ exitCode, signalCode }: ChildProcess): boolean =>
  exitCode === null && signalCode === null;
