/**
 * Rehearses the life of the chart's StatefulSet without a kubelet, and prints one line per step.
 * test/rehearsal.root.test.ts runs it in new namespaces, as `rehearse.ts DIRECTORY DNSMASQ`.
 */
import { deepStrictEqual, strictEqual } from "node:assert";
import { chownSync, cpSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { run } from "../../packages/extensions/cli/src/index.js";
import { domain, statefulSet } from "./pod.js";
import { Replicas } from "./replicas.js";
import { waitFor } from "./wait-for.js";

const [directory = "", dnsmasq = ""] = process.argv.slice(2);
if (process.pid !== 1) throw new Error("Run tools/deploy/test/rehearsal.root.test.ts instead.");
process.chdir(directory);
// The pods run as another user.
process.umask(0o022);

/** Runs an `octopii` command in this process, and returns its output. */
async function octopii(command: string): Promise<string> {
  const stdout = new PassThrough();
  const output = text(stdout);
  const { stdin, stderr } = process;
  const io = { stdin, stdout: stdout as unknown as NodeJS.WriteStream, stderr, env: {} };
  const code = await run(command.split(" "), io);
  stdout.end();
  strictEqual(code, 0, `"octopii ${command}" failed.`);
  return await output;
}

const administer = (command: string) => octopii(`${command} --config client.json --timeout 60`);

await octopii("certs init --cluster shop --authority shop-ca");
await octopii("certs issue --authority shop-ca --nodes 5 --out octopii-tls");
await octopii("certs issue --authority shop-ca --client admin --role admin");
cpSync("shop-ca/authority.pem", "authority.pem");
const initial = Array.from({ length: statefulSet.spec.replicas }, (_, ordinal) => ordinal);
const addresses = initial.map((ordinal) => `octopii-${ordinal}.octopii:7001`);
const files = { certificate: "admin.pem", privateKey: "admin.key", authorities: "authority.pem" };
writeFileSync("client.json", JSON.stringify({ cluster: "shop", addresses, ...files }));
const { runAsUser, runAsGroup } = statefulSet.spec.template.spec.securityContext;

const keys: string[] = [];

async function write(): Promise<void> {
  const key = `key-${String(keys.length).padStart(6, "0")}`;
  await administer(`kv put ${key} value`);
  keys.push(key);
}

async function listVoters(): Promise<number[]> {
  const members: { id: number; membership: string }[] = JSON.parse(
    await administer("members --json"),
  ).members;
  return members.filter(({ membership }) => membership === "voter").map(({ id }) => id);
}

/** Makes each of `leaders` the leader, checks that it has every key, and writes one more. */
async function check(step: string, ...leaders: readonly number[]): Promise<void> {
  for (const id of leaders) {
    // On a busy machine, a transfer can exceed its election timeout.
    await waitFor(`node ${id} to lead`, () =>
      administer(`transfer ${id}`).then(
        () => true,
        () => false,
      ),
    );
    deepStrictEqual((await administer("kv keys")).split("\n").slice(0, -1), keys);
    await write();
  }
  console.log(`${step}: voters ${(await listVoters()).join(" ")}`);
}

const replicas = await Replicas.create(dnsmasq);
await replicas.start(...initial);
await check("parallel start", 1, 2, 3);

await replicas.delete(...initial);
await replicas.start(...initial);
await check("new IP addresses", 3);

for (const ordinal of initial.toReversed()) {
  await Promise.all([replicas.delete(ordinal), write()]);
  await Promise.all([replicas.start(ordinal), write()]);
}
await check("rolling restart", 1);

// A naive bootstrap would let the first ordinal create a second cluster here.
await replicas.delete(0);
rmSync("volumes/octopii-0", { recursive: true });
await Promise.all([replicas.start(0), write()]);
await check("lost volume", 1);

await Promise.all([replicas.start(3, 4), write()]);
await waitFor("five voters", async () => (await listVoters()).length === 5);
await check("scale to 5", 4, 5);

await administer("members remove 5");
await administer("members remove 4");
await replicas.delete(3, 4);
// Two nodes are a quorum only if the cluster has really shrunk.
await replicas.delete(2);
await write();
await replicas.start(2);
await check("scale to 3", 3);

// This replica was removed, and its volume was retained, so it does not join by itself.
await Promise.all([replicas.start(3), administer(`members add 4 octopii-3.${domain}:7001`)]);
await waitFor("four voters", async () => (await listVoters()).length === 4);
await check("scale to 4", 4);

await administer("backup today.backup");
await administer("kv put after-the-backup value");
await replicas.delete(...initial, 3);
await Promise.all(
  initial.map((ordinal) => {
    const volume = `volumes/octopii-${ordinal}`;
    renameSync(`${volume}/data`, `${volume}/old`);
    cpSync("today.backup", `${volume}/in.backup`);
    chownSync(`${volume}/in.backup`, runAsUser, runAsGroup);
    return replicas.execute(ordinal, "restore", "/var/lib/octopii/in.backup");
  }),
);
await replicas.start(...initial);
await check("restore", 3);

// The survivor is not the first ordinal, which must not create an empty cluster.
await replicas.delete(...initial);
for (const ordinal of [0, 1]) rmSync(`volumes/octopii-${ordinal}`, { recursive: true });
await replicas.execute(2, "recover", "--yes");
await replicas.start(...initial);
await waitFor("three voters", async () => (await listVoters()).length === 3);
await check("recover", 1);

await replicas.delete(...initial);
process.exit(0);
