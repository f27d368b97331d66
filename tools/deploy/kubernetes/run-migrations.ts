/**
 * Deploys correct and faulty migrations under a real kubelet, and prints one line per scenario.
 * test/migrations-kubernetes.long.test.ts runs it as `isolate.sh run-migrations.ts DIRECTORY
 * ARCHIVE...`.
 */
import { ok, strictEqual } from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { waitFor } from "../wait-for.ts";
import { startKubernetes } from "./start-kubernetes.ts";

const [directory = "", ...archives] = process.argv.slice(2);
if (process.env.OCTOPII_TEST_ISOLATED === undefined)
  throw new Error('Run "pnpm test:long migrations" instead.');
process.chdir(directory);
const shell = await startKubernetes(archives);

const runbook = readText("docs/operate/recover.md");
const blocks = [...runbook.matchAll(/migrations-kubernetes.*?```sh\n(.*?)```/gs)].map(
  ([, code]) => code,
);
strictEqual(blocks.length, 2);
const [findCause = "", deployCorrection = ""] = blocks;
const upgrade = "helm upgrade shop deploy/chart --reuse-values --set image=$NEW_IMAGE";
const waitForRollout = "kubectl rollout status statefulset/shop";

interface Pod {
  readonly spec: { containers: [{ image: string }] };
  readonly status: {
    podIP: string;
    containerStatuses?: [{ ready: boolean; started: boolean; restartCount: number }];
  };
}

/** An installation of the chart that runs counter/server.mjs. */
class Counter {
  readonly #name: string;
  #count = 0;

  constructor(name: string) {
    this.#name = name;
  }

  /** Runs a script that is written for the installation `shop`. */
  run(script: string): Promise<string> {
    return shell(script.replaceAll("shop", this.#name));
  }

  /** Runs a script that deploys `$NEW_IMAGE`. All tags name one image, which reads `RELEASE`. */
  async deploy(release: string, script: string): Promise<void> {
    await this.run(`NEW_IMAGE=localhost/counter:${release}
      helm() { command helm "$@" --set-string env.RELEASE=${release}; }
      ${script}`);
  }

  async install(kind: string, replicas: number): Promise<void> {
    const script = `node cli/main.js certs secret --cluster shop --out shop.secret
      kubectl create secret generic shop --from-file=secret=shop.secret
      helm install shop deploy/chart --set image=$NEW_IMAGE,secretName=shop,replicas=${replicas} \\
        --set env.KIND=${kind},application.port=3000,application.drainSeconds=0 \\
        --set resources.requests.cpu=10m,resources.requests.memory=10Mi
      ${waitForRollout}`;
    await this.deploy("1", script);
    await this.add(0);
  }

  /** Checks that a pod commits a command, and that the count includes each earlier one once. */
  async add(ordinal: number): Promise<void> {
    this.#count++;
    strictEqual(await this.#request(ordinal, "/add"), String(this.#count));
  }

  /** Ends a pod's process, and waits until the kubelet has started it again. */
  async crash(ordinal: number): Promise<void> {
    await this.#request(ordinal, "/crash");
    await poll("the restart", async () => {
      const container = (await this.#listPods())[ordinal]?.status.containerStatuses?.[0];
      return container?.restartCount === 1 && container.started;
    });
  }

  /** Waits until the runbook's command shows the alarm of a pod, with this cause. */
  async expectAlarm(ordinal: number, cause: RegExp): Promise<void> {
    const script = `${findCause.trim().replace("shop-2", `shop-${ordinal}`)} | grep deployStuck || true`;
    await poll(`the alarm ${cause}`, async () => cause.test(await this.run(script)));
  }

  /** Checks each pod's release and readiness, and that each ready pod serves. */
  async check(scenario: string, expected: readonly string[]): Promise<void> {
    await poll(`${expected}`, async () =>
      isDeepStrictEqual((await this.#listPods()).map(describePod), expected),
    );
    for (const [ordinal, state] of expected.entries())
      if (!state.endsWith("unready")) await this.add(ordinal);
    console.log(`${this.#name}: ${scenario}`);
  }

  async #listPods(): Promise<Pod[]> {
    return JSON.parse(await this.run("kubectl get pods -l app.kubernetes.io/instance=shop -o json"))
      .items;
  }

  async #request(ordinal: number, path: string): Promise<string> {
    const pod = (await this.#listPods())[ordinal];
    ok(pod);
    const response = await fetch(`http://${pod.status.podIP}:3000${path}`, { method: "POST" });
    return response.text();
  }
}

function describePod({ spec, status }: Pod): string {
  const release = spec.containers[0].image.replace(/.*:/, "");
  return status.containerStatuses?.[0].ready ? release : `${release} unready`;
}

/** Polls slowly, because each check starts kubectl. */
const poll = (what: string, condition: () => Promise<boolean>): Promise<void> =>
  waitFor(what, async () => (await condition()) || sleep(1_500, false));

async function runFaultyDeploys(counter: Counter): Promise<void> {
  await counter.deploy("2-faulty", upgrade);
  await counter.expectAlarm(2, /migration.* fail/);
  await counter.check("a throwing migration stops", ["1", "1", "2-faulty unready"]);
  await counter.crash(0);
  await counter.check("an old pod restarts before the migration", ["1", "1", "2-faulty unready"]);
  await counter.run("kubectl delete pod shop-0");
  await counter.expectAlarm(0, /migration.* fail/);
  await counter.check("an old pod is deleted", ["2-faulty unready", "1", "2-faulty unready"]);
  await counter.deploy("2", deployCorrection);
  await counter.check("the migration is corrected", ["2", "2", "2"]);

  await counter.run("helm rollback shop 1");
  await counter.expectAlarm(2, /version 2 or later/);
  await counter.check("a rollback stops", ["2", "2", "1 unready"]);
  await counter.deploy("2", deployCorrection);
  await counter.check("the rollback is corrected", ["2", "2", "2"]);
}

async function runCorrectDeploys(counter: Counter): Promise<void> {
  // The partition holds the rollout before its last pod, which then restarts on migrated data.
  const setPartition = (partition: number) => {
    const patch = { spec: { updateStrategy: { rollingUpdate: { partition } } } };
    return counter.run(`kubectl patch statefulset shop --patch '${JSON.stringify(patch)}'`);
  };
  await setPartition(1);
  await counter.deploy("3", `${upgrade}; ${waitForRollout}`);
  await counter.add(2);
  await counter.crash(0);
  await counter.expectAlarm(0, /version 3 or later/);
  await counter.check("an old pod restarts after the migration", ["2 unready", "3", "3"]);
  await setPartition(0);
  await counter.check("the rollout replaces that pod", ["3", "3", "3"]);

  await counter.deploy(
    "4",
    `${upgrade}; kubectl delete pods -l app.kubernetes.io/instance=shop --wait=false`,
  );
  await counter.check("all pods restart together", ["4", "4", "4"]);
}

async function runKind(kind: string): Promise<void> {
  const counter = new Counter(kind);
  await counter.install(kind, 3);
  await runFaultyDeploys(counter);
  await runCorrectDeploys(counter);

  const single = new Counter(`${kind}-single`);
  await single.install(kind, 1);
  await single.deploy("2", upgrade);
  await single.check("one node migrates", ["2"]);
}

await shell(`ln -s '${repositoryRoot}/packages/extensions/cli/dist' cli
  ctr -n k8s.io images tag localhost/counter:{latest,1,2-faulty,2,3,4}`);
const runs = ["typed", "store"].map((kind) =>
  runKind(kind).catch(async (error: unknown) => {
    const logs = `kubectl logs -l app.kubernetes.io/instance=${kind} --prefix --ignore-errors`;
    console.error(error, await shell(`kubectl get pods; ${logs} || true`));
    process.exitCode = 1;
  }),
);
await Promise.all(runs);
process.exit();
