import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { renameSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import {
  domain,
  gateway,
  type Pod,
  resolvConf,
  runCommands,
  service,
  startPod,
  statefulSet,
} from "./pod.js";
import { waitFor } from "./wait-for.js";

/**
 * Stands in for the StatefulSet controller, the pod network and the cluster's DNS. Create it only
 * in new network and mount namespaces.
 */
export class Replicas {
  readonly #pods = new Map<number, Pod>();
  readonly #published = new Set<Pod>();
  readonly #dnsmasq: ChildProcess;
  /** Every pod gets an IP address that no pod had before. */
  #lastHost = 0;

  private constructor(dnsmasq: ChildProcess) {
    this.#dnsmasq = dnsmasq;
  }

  static async create(dnsmasqPath: string): Promise<Replicas> {
    writeFileSync("resolv.conf", resolvConf);
    writeFileSync("records", "");
    runCommands(
      "mount --bind resolv.conf /etc/resolv.conf",
      "ip link set lo up",
      "ip link add name hub type bridge",
      // A fixed address keeps the bridge from taking that of a port, which goes away with its pod.
      "ip link set hub address 02:00:00:00:00:01 up",
      `ip address add ${gateway}/24 dev hub`,
    );
    const options = ["--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts"];
    const zone = ["--local=/#/", `--addn-hosts=${resolve("records")}`];
    const dnsmasq = spawn(dnsmasqPath, [...options, ...zone], {
      stdio: ["ignore", "ignore", "pipe"],
    });
    // It handles SIGHUP by the time it first logs.
    await once(dnsmasq.stderr, "data");
    dnsmasq.stderr.pipe(process.stderr);
    return new Replicas(dnsmasq);
  }

  /** Creates pods as the manifest's `podManagementPolicy` says, and waits until all are ready. */
  async start(...ordinals: readonly number[]): Promise<void> {
    const startOne = async (ordinal: number): Promise<void> => {
      const pod = await this.#createPod(ordinal);
      this.#pods.set(ordinal, pod);
      // The records appear only after the process is up, as they can in a real cluster.
      await waitFor(`${pod.name} to be live`, () => pod.probe("livenessProbe"));
      if (service.spec.publishNotReadyAddresses === true) this.#publish(pod);
      await waitFor(`${pod.name} to be ready`, () => pod.probe("readinessProbe"));
      this.#publish(pod);
    };
    if (statefulSet.spec.podManagementPolicy === "Parallel")
      await Promise.all(ordinals.map(startOne));
    else for (const ordinal of ordinals) await startOne(ordinal);
  }

  /** Runs an `octopii` command in place of a stopped replica's node. Rejects if it fails. */
  async execute(ordinal: number, ...args: readonly string[]): Promise<void> {
    const pod = await this.#createPod(ordinal, args);
    const code = await pod.wait();
    if (code !== 0) throw new Error(`"${args.join(" ")}" exited with ${code} in ${pod.name}.`);
  }

  /** Deletes pods at once, and keeps their volumes. Rejects unless each exits with 0. */
  async delete(...ordinals: readonly number[]): Promise<void> {
    const deleteOne = async (ordinal: number): Promise<void> => {
      const pod = this.#pods.get(ordinal) as Pod;
      const code = await pod.terminate();
      if (code !== 0) throw new Error(`${pod.name} exited with ${code} after SIGTERM.`);
      this.#published.delete(pod);
      this.#writeRecords();
    };
    await Promise.all(ordinals.map(deleteOne));
  }

  #createPod(ordinal: number, args?: readonly string[]): Promise<Pod> {
    this.#lastHost += 1;
    return startPod(`${statefulSet.metadata.name}-${ordinal}`, this.#lastHost, args);
  }

  #publish(pod: Pod): void {
    this.#published.add(pod);
    this.#writeRecords();
  }

  #writeRecords(): void {
    const lines = [...this.#published].map(({ name, ip }) => `${ip} ${name}.${domain} ${domain}\n`);
    writeFileSync("records.new", lines.join(""));
    renameSync("records.new", "records");
    this.#dnsmasq.kill("SIGHUP");
  }
}
