import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { Etcd3 } from "etcd3";
import { findProgram } from "../../shared/find-program.js";
import { timeoutMs } from "./client.js";
import { buildGoProgram, downloadModules } from "./go-module.js";
import { type PartContext, runProgram } from "./part.js";
import { createCluster, retry, type Server, withServers } from "./servers.js";

async function withNode(directory: string, use: (address: string) => Promise<void>): Promise<void> {
  const servers = await createCluster(directory, ["memory"]);
  await withServers(servers, () => use((servers[0] as Server).address));
}

/** Runs etcd's command line client: the pinned version if Go can build it, or the installed one. */
export async function runEtcdctl({ directory, check, note, skip }: PartContext): Promise<void> {
  const program =
    (await downloadModules()) === null
      ? await buildGoProgram("etcdctl", "go.etcd.io/etcd/etcdctl/v3")
      : findProgram("etcdctl");
  if (program === null) return skip("etcdctl is not installed. Run .ci/install-tools.");
  note((await runProgram(program, ["version"])).split("\n")[0] as string);
  const closing = new AbortController();
  await withNode(directory, async (address) => {
    const options = [`--endpoints=${address}`, "--dial-timeout=30s", "--command-timeout=30s"];
    const etcdctl = (line: string) => runProgram(program, [...options, ...line.split(" ")]);
    /** Starts a command that runs until it is interrupted. */
    function start(line: string) {
      const child = spawn(program as string, [...options, ...line.split(" ")], {
        signal: closing.signal,
        killSignal: "SIGKILL",
      });
      let output = "";
      child.on("error", () => undefined).stdout.on("data", (chunk) => (output += chunk));
      return {
        read: () => output,
        waitFor: (pattern: RegExp) => retry(async () => assert.match(output, pattern)),
        interrupt: () => child.kill("SIGINT"),
      };
    }
    await check("put, get, watch, del and compaction", async () => {
      for (const pair of ["k/a 1", "k/b 2", "k/a 3"]) await etcdctl(`put ${pair}`);
      assert.equal(await etcdctl("get --prefix k/"), "k/a\n3\nk/b\n2\n");
      assert.equal(await etcdctl("get --rev=2 k/a"), "k/a\n1\n");
      const watch = start("watch --prefix --rev=4 k/");
      assert.equal(await etcdctl("del k/b"), "1\n");
      await watch.waitFor(/^PUT\nk\/a\n3\nDELETE\nk\/b\n/);
      await etcdctl("compaction --physical 4");
      await assert.rejects(etcdctl("get --rev=2 k/a"), /required revision has been compacted/);
    });
    await check("lease", async () => {
      const id = (await etcdctl("lease grant 600")).split(" ")[1];
      await etcdctl(`put --lease=${id} leased 1`);
      assert.match(await etcdctl(`lease keep-alive --once ${id}`), /TTL\(600\)/);
      assert.match(await etcdctl(`lease timetolive --keys ${id}`), /\[leased\]/);
      await etcdctl(`lease revoke ${id}`);
      assert.equal(await etcdctl("get leased"), "");
    });
    await check("member, endpoint, alarm and user", async () => {
      assert.match(await etcdctl("member list"), /started/);
      assert.match(await etcdctl("endpoint status"), /, true, /);
      await etcdctl("endpoint health");
      assert.equal(await etcdctl("alarm list"), "");
      await assert.rejects(etcdctl("user list"), /Unimplemented.*octopii/);
    });
    for (const command of ["lock", "elect"])
      await check(command, async () => {
        const line = command === "lock" ? "lock name" : "elect name proposal";
        const waitForKeys = (count: number) =>
          retry(async () => {
            const keys = await etcdctl("get --prefix --keys-only name/");
            assert.equal(keys.match(/name\//g)?.length ?? 0, count);
          });
        const first = start(line);
        await first.waitFor(/^name\//);
        const second = start(line);
        await waitForKeys(2);
        assert.equal(second.read(), "");
        first.interrupt();
        await second.waitFor(/^name\//);
        second.interrupt();
        await waitForKeys(0);
      });
  }).finally(() => closing.abort());
}

/** Runs the npm package etcd3, which uses gRPC. */
export function runNodeClient({ directory, check }: PartContext): Promise<void> {
  return withNode(directory, async (address) => {
    const client = new Etcd3({ hosts: address });
    try {
      await useNodeClient(client, check);
    } finally {
      client.close();
    }
  });
}

async function useNodeClient(client: Etcd3, check: PartContext["check"]): Promise<void> {
  await check("put, get and watch", async () => {
    const watcher = await client.watch().prefix("k/").create();
    const event = once(watcher, "put", { signal: AbortSignal.timeout(timeoutMs) });
    await client.put("k/a").value("1");
    assert.equal(String((await event)[0].value), "1");
    assert.deepEqual(await client.getAll().prefix("k/").strings(), { "k/a": "1" });
    await watcher.cancel();
  });
  await check("concurrent transactions", async () => {
    const increment = () =>
      client.stm({ retries: 10 }).transact(async (transaction) => {
        const count = (await transaction.get("count").number()) ?? 0;
        await transaction.put("count").value(count + 1);
      });
    await Promise.all(Array.from({ length: 5 }, increment));
    assert.equal(await client.get("count").number(), 5);
  });
  await check("lock", async () => {
    const lock = await client.lock("lock").acquire();
    await assert.rejects(client.lock("lock").acquire(), /Failed to acquire/);
    await lock.release();
    await client.lock("lock").do(() => undefined);
  });
  await check("lease expiry", async () => {
    await client.lease(3, { autoKeepAlive: false }).put("leased").value("1");
    await retry(async () => assert.equal(await client.get("leased"), null));
  });
}

/** Runs OpenStack's etcd3gw, which uses the JSON gateway. */
export async function runPythonClient({ directory, check, skip }: PartContext): Promise<void> {
  const target = join(directory, "python");
  try {
    await runProgram("python3", ["-m", "pip", "install", "--target", target, "etcd3gw==2.7.0"]);
  } catch (error) {
    return skip(`pip could not install etcd3gw. ${(error as Error).message}`);
  }
  const script = join(import.meta.dirname, "client.py");
  const env = { PYTHONPATH: target };
  await withNode(directory, (address) =>
    check("etcd3gw", () => runProgram("python3", [script, ...address.split(":")], env)),
  );
}
