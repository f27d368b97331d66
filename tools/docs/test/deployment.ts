import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { program } from "../../../packages/extensions/cli/test/support/program.ts";
import { createHosts, type Hosts } from "./hosts.ts";

const hostIds = [1, 2, 3, 4, 5, 6];

const programs = {
  octopii: `exec node "${program}" "$@"`,
  // A service does not inherit the operator's variables.
  systemctl: `unset \${!OCTOPII_@}
    for unit in "\${@:2}"; do HOST=$ROOT/\${unit#*@} control-service "$1"; done`,
  kubectl: `case "$1 $2" in
      exec*) "\${@:4}" ;;
      "delete statefulset") eval "$MEANWHILE" ;;
      "delete pod") for pod in "\${@:3}"; do systemctl stop $((\${pod##*-} + 1)); done ;;
      "delete pvc") for pvc in "\${@:3}"; do rm -r "$ROOT/$((\${pvc##*-} + 1))/data"; done ;;
      *) exit 2 ;;
    esac`,
  helm: "",
};

/** The `core` template on six hosts, and the shell of its operator. */
export class Deployment {
  readonly #hosts: Hosts;
  #licenceKey = "";

  constructor(hosts: Hosts) {
    this.#hosts = hosts;
    const { scripts } = JSON.parse(this.read("project/package.json"));
    for (const id of hostIds) {
      const unit = [
        `WorkingDirectory=${hosts.root}/project`,
        `EnvironmentFile=${hosts.root}/${id}/env`,
        `ExecStart=${scripts.start}`,
      ];
      writeFileSync(join(hosts.root, `${id}/etc/systemd/system/myapp.service`), unit.join("\n"));
      this.configure("NODE_ENV=production ADMIN_TOKEN=token", [id]);
      this.#addToProfile(`ADDRESS_${id}=127.0.0.1:${hosts.ports[id - 1]}`);
      this.#addToProfile(`HTTP_${id}=127.0.0.1:$PORT_${id}/ops`);
    }
    this.#addToProfile("no_proxy='*'");
    // No page depends on the transport, and processes start faster without QUIC.
    this.configureAll("OCTOPII_TRANSPORT=tcp");
    // All hosts share one machine. If that is busy, a pause of a second would start an election,
    // and a membership change would end with an unknown outcome, so the nodes get longer timeouts.
    this.configure("OCTOPII_TICK_MS=250 OCTOPII_REQUEST_TIMEOUT_MS=30000");
  }

  static async create(): Promise<Deployment> {
    return new Deployment(await createHosts("core", hostIds, programs));
  }

  /** Reads a file below `$ROOT`. */
  read(path: string): string {
    return readFileSync(join(this.#hosts.root, path), "utf8");
  }

  /** Adds a line to the variables of nodes, for their next start. `%i` stands for the node's ID. */
  configure(line: string, ids: readonly number[] = hostIds): void {
    for (const id of ids)
      appendFileSync(join(this.#hosts.root, `${id}/env`), `${line.replaceAll("%i", `${id}`)}\n`);
  }

  /** Changes a variable of every node and of the operator. */
  configureAll(line: string): void {
    this.configure(line);
    this.#addToProfile(line);
  }

  setMembers(...ids: number[]): void {
    this.configureAll(`OCTOPII_MEMBERS=${ids.map((id) => `${id}=$ADDRESS_${id}`).join()}`);
  }

  /** Runs a script that must succeed, and returns its stdout. */
  async run(code: string): Promise<string> {
    const script = `set -o pipefail -a; . $ROOT/profile; set +a\n${code}`;
    const { stdout } = await this.#hosts.run(script).catch(async (error) => {
      const logs = await this.#hosts.run("tail -n 5 $ROOT/*/log || true");
      throw new Error(`${error.message}${error.stdout}${logs.stdout}`);
    });
    return stdout;
  }

  /**
   * Runs a script that must fail, and returns its output. As in a terminal, a failed command does
   * not end the script. Its `octopii status` waits less, because it will not pass.
   */
  fail(code: string): Promise<string> {
    const script = code.replace(/(octopii status .*--timeout) 60/g, "$1 4");
    return this.run(`set +e; (\n${script}\n) 2>&1; [ $? != 0 ]`);
  }

  /** Starts or restarts nodes. Like `systemctl`, it does not wait until they are ready. */
  async start(...ids: number[]): Promise<void> {
    await this.run(`systemctl restart ${ids.join(" ")}`);
  }

  async waitUntilReady(...ids: number[]): Promise<void> {
    for (const id of ids)
      await this.run(`curl -fsS --retry 90 --retry-delay 1 --retry-connrefused $HTTP_${id}/readyz`);
  }

  async loseDisks(...ids: number[]): Promise<void> {
    for (const id of ids)
      await this.run(`SIGNAL=KILL systemctl stop ${id}; rm -rf $ROOT/${id}/data`);
  }

  /** Writes a value through the application. Like a load balancer, it needs a ready node. */
  async setSeats(seats: number): Promise<void> {
    await this.waitUntilReady(1);
    const request = `-X PUT -H 'Authorization: Bearer token' -d '{"seats":${seats}}'`;
    const response = await this.run(`curl -fsS ${request} 127.0.0.1:$PORT_1/admin/licences/ada`);
    this.#licenceKey = JSON.parse(response).key;
  }

  async expectSeats(seats: number, id: number): Promise<void> {
    await this.waitUntilReady(id);
    const request = `-H 'Licence-Key: ${this.#licenceKey}' 127.0.0.1:$PORT_${id}/licence`;
    expect(JSON.parse(await this.run(`curl -fsS ${request}`))).toMatchObject({ seats });
  }

  #addToProfile(line: string): void {
    appendFileSync(join(this.#hosts.root, "profile"), `${line}\n`);
  }
}
