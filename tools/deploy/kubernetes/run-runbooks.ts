/**
 * Runs the Kubernetes commands of docs/operate under a real kubelet, and prints one line per
 * step. test/kubernetes.long.test.ts runs it as `isolate.sh run-runbooks.ts DIRECTORY ARCHIVE...`.
 */
import { deepStrictEqual, match, ok, rejects, strictEqual } from "node:assert";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../../shared/root.ts";
import { waitFor } from "../wait-for.ts";
import { startKubernetes } from "./start-kubernetes.ts";

const [directory = "", ...archives] = process.argv.slice(2);
if (process.env.OCTOPII_TEST_ISOLATED === undefined)
  throw new Error('Run "pnpm test:long kubernetes" instead.');
process.chdir(directory);
const shell = await startKubernetes(archives);

const folder = join(repositoryRoot, "docs/operate");
const guide = readdirSync(folder)
  .map((page) => readFileSync(join(folder, page), "utf8"))
  .join("\n");
const blockPattern = /\/kubernetes\.long\.test\.ts -->\s*```sh\n(.*?)```/gs;
const blocks = [...guide.matchAll(blockPattern)].map(([, code = ""]) => code);
const unusedBlocks = new Set(blocks);

// All pods share one machine, which may have fewer cores than the chart requests.
const prelude = `IMAGE=localhost/octopii:1 NEW_IMAGE=localhost/octopii:2
octopii() { node '${repositoryRoot}/packages/extensions/cli/dist/main.js' "$@"; }
helm() { command helm "$@" --set resources.requests.cpu=10m,resources.requests.memory=10Mi; }
`;
const run = (script: string) => shell(`${prelude}${script}`);

/** Runs the blocks of the guide that contain these phrases. */
async function follow(...phrases: string[]): Promise<void> {
  for (const phrase of phrases) {
    const [block, other] = blocks.filter((code) => code.includes(phrase));
    ok(block && !other, `Exactly one block of the guide must contain "${phrase}".`);
    unusedBlocks.delete(block);
    await run(block);
  }
}

/** A release of the chart, and the keys that its cluster has acknowledged. */
class Release {
  readonly #name: string;
  readonly #adminPod: string;
  readonly #keys: string[] = [];

  constructor(name: string, adminPod = `${name}-0`) {
    this.#name = name;
    this.#adminPod = adminPod;
  }

  octopii(command: string): Promise<string> {
    return shell(`kubectl exec ${this.#adminPod} -- octopii ${command}`);
  }

  /** Checks that the cluster has exactly `size` members, all voters, and every key. Adds a key. */
  async check(step: string, size: number): Promise<void> {
    await waitFor(`${size} voters`, async () => {
      const output = await this.octopii("members --json --timeout 60");
      const members: { membership: string }[] = JSON.parse(output).members;
      return members.length === size && members.every(({ membership }) => membership === "voter");
    });
    const keys = await this.octopii("kv keys --timeout 60");
    deepStrictEqual(keys.split("\n").slice(0, -1), this.#keys);
    const key = `${this.#name}-${String(this.#keys.length).padStart(2, "0")}`;
    await this.octopii(`kv put ${key} value --timeout 60`);
    this.#keys.push(key);
    console.log(step);
  }

  /** Runs the commands with which the chart refuses a new size, and then repeats the upgrade. */
  async scale(size: number): Promise<void> {
    const upgrade = `helm upgrade ${this.#name} deploy/chart --reuse-values --set replicas=${size}`;
    const refusal = await run(`! ${upgrade} 2>&1`);
    const commands = refusal.match(/^ +kubectl .*/gm);
    ok(commands, refusal);
    await run(commands.join("\n"));
    await run(`${upgrade} --wait`);
  }
}

async function runGuide(): Promise<void> {
  const shop = new Release("shop");
  await follow("helm install");
  await shop.check("install", 3);
  const secret = await run("kubectl get secret shop -o yaml");
  await follow("NEW_IMAGE");
  await shop.check("upgrade", 3);
  await follow("replicas=5");
  await rejects(shell("helm rollback shop"), /StatefulSet.* is invalid/);
  await shop.check("scale from 3 to 5", 5);
  await follow("replicas=3");
  await shop.check("scale from 5 to 3", 3);

  const readVolume = () => run("kubectl get pvc data-shop-0 -o jsonpath={.spec.volumeName}");
  const oldVolume = await readVolume();
  await follow("delete pvc data-shop-0");
  ok((await readVolume()) !== oldVolume, "The pod kept its volume.");
  await shop.check("lost volume", 3);

  await shop.octopii("backup /tmp/today.backup --timeout 60");
  await run("kubectl cp shop-0:/tmp/today.backup today.backup");
  await shop.octopii("kv put after-the-backup value --timeout 60");
  await follow("maintenance=true", "octopii restore", "maintenance=false");
  await shop.check("restore", 3);
  await follow("maintenance=true", "octopii recover", "maintenance=false");
  await shop.check("recover", 3);

  await shell("helm uninstall shop --cascade=foreground --wait");
  await run("helm install shop deploy/chart --set image=$IMAGE,secretName=shop --wait");
  await shop.check("reinstall", 3);
  strictEqual(await run("kubectl get secret shop -o yaml"), secret);
  deepStrictEqual([...unusedBlocks], []);
}

/** Runs a release beside `shop`, with separate certificates and a continuous backup. */
async function runSecondRelease(): Promise<void> {
  const spec = { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } };
  const claim = {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name: "nfs" },
    spec,
  };
  await run(`kubectl create -f - <<< '${JSON.stringify(claim)}'
    octopii certs init --cluster blog --authority ca
    octopii certs issue --authority ca --nodes 3 --out tls
    octopii certs issue --authority ca --client admin --role admin --out admin
    for name in tls admin; do kubectl create secret generic $name --from-file=$name; done
    helm install blog deploy/chart --set image=$IMAGE,replicas=1,backup.claimName=nfs --wait \\
      --set certificates.secretName=tls,certificates.adminSecretName=admin`);
  const blog = new Release("blog", "deploy/blog-admin");
  await blog.check("second release", 1);
  await blog.scale(3);
  await blog.check("scale from 1 to 3", 3);
  await blog.scale(1);
  await blog.check("scale from 3 to 1", 1);

  await blog.octopii("backup verify /mnt/backups");
  match(await blog.octopii("data history kv --backup /mnt/backups"), /blog-00/);
  await run(`helm upgrade blog deploy/chart --reuse-values --set maintenance=true --wait
    kubectl exec blog-0 -- rm -r /var/lib/octopii/data
    kubectl exec blog-0 -- octopii restore /mnt/backups
    helm upgrade blog deploy/chart --reuse-values --set maintenance=false --wait`);
  await blog.octopii("backup claim --timeout 60");
  await blog.check("restore a continuous backup", 1);
}

async function runApplication(): Promise<void> {
  await run(`octopii certs secret --cluster app --out app.secret
    kubectl create secret generic app --from-file=secret=app.secret
    helm install app deploy/chart --wait \\
      --set image=localhost/starter:1,secretName=app,application.port=3000
    kubectl exec app-0 -- octopii members --timeout 60`);
  // The API server's proxy selects a ready endpoint of the service, as kube-proxy would.
  const service = "/api/v1/namespaces/default/services/app-app:http/proxy";
  await run(`kubectl get --raw ${service}/ops/readyz`);
  match(await run(`! kubectl get --raw ${service}/ops/metrics 2>&1`), /NotFound/);
  const ops = "/api/v1/namespaces/default/services/app:ops/proxy";
  match(await run(`kubectl get --raw ${ops}/ops/metrics`), /octopii_node_has_leader.* 1\n/);
  console.log("application");
}

try {
  // Kubernetes would try to pull an image with the tag "latest".
  await run(`ctr -n k8s.io images tag localhost/octopii:latest $IMAGE $NEW_IMAGE
    ctr -n k8s.io images tag localhost/starter:latest localhost/starter:1
    kubectl label namespace default pod-security.kubernetes.io/enforce=restricted`);
  await runGuide();
  await runSecondRelease();
  await runApplication();
  process.exit(0);
} catch (error) {
  const logs = "kubectl logs -l app.kubernetes.io/name --prefix --ignore-errors";
  console.error(await shell(`kubectl get pods,pvc; kubectl events | tail -n 20; ${logs} || true`));
  throw error;
}
