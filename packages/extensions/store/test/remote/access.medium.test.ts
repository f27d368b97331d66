import { noopLogger } from "@octopii/common";
import type { PeerIdentity } from "@octopii/interfaces";
import { asClient, asNode, getAddress, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { startCluster, type TestCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { beforeAll, beforeEach, describe, expect, expectTypeOf, it } from "vitest";
import { connectAdmin } from "../../src/admin.ts";
import { defineModule, defineStore, table } from "../../src/index.ts";
import { openConnection } from "../../src/remote/client/link.ts";

const other = defineModule({ commands: { foreign: { access: "internal", run: () => "foreign" } } });
const app = defineStore({
  name: "app",
  include: [other],
  tables: { notes: table<boolean>() },
  commands: {
    open: () => "open",
    plan: ({ schedule }, afterMs: number) => schedule({ key: "k", afterMs }, "hidden", "timer"),
    planFailure: ({ schedule }) => schedule({ key: "b", afterMs: 0 }, "broken"),
    broken: { access: "internal", run: () => JSON.parse("") },
    hidden: {
      access: "internal",
      run({ db }, note: string) {
        db.notes.set(note, true);
        return "hidden";
      },
    },
    refund: { access: "admin", run: (_context, _card: string) => "refund" },
  },
  queries: { notes: ({ db }) => db.notes.keys() },
  jobs: {
    relay: ([via, name]: ["commands" | "complete", string], context): Promise<string> =>
      Object(context[via])
        [name]("job")
        .catch(({ code }: { code: string }) => code),
  },
});

const denied = "OCTOPII_PERMISSION_DENIED";
const audits: Record<string, unknown>[] = [];
let cluster: TestCluster<typeof app>;
let clientCount = 0;

function getConnectArguments(identity: PeerIdentity, through: "leader" | "follower" = "leader") {
  const process = cluster.world.process(`client-${clientCount++}`, { identity });
  const addresses = [getAddress(cluster[through]().cluster.id)];
  return [{ addresses }, { ...getSystem(process), logger: noopLogger }] as const;
}
const connectAs = (...args: Parameters<typeof getConnectArguments>) =>
  connectAdmin(...getConnectArguments(...args));
const settle = (...calls: Promise<unknown>[]) =>
  cluster.run(Promise.all(calls.map((call) => call.catch(({ code }) => code))));

beforeAll(async () => {
  const warn = (fields: object) => void ("audit" in fields && audits.push(fields));
  const dependencies = { logger: { ...noopLogger, warn } };
  cluster = await startCluster(app, {
    dependencies,
    options: { worker: false, timers: { maxAttempts: 1 } },
  });
});
beforeEach(() => void audits.splice(0));

describe("the access of a command", () => {
  it.for(["leader", "follower"] as const)("fails only its own call through a %s", async (node) => {
    for (const [identity, refund] of [
      [asClient("read-write"), denied],
      [asClient("admin"), "refund"],
      [asNode(1), "refund"],
    ] as const) {
      const client = connectAs(identity, node);
      const names = ["hidden", "refund", "open", "$jobs.checkLease", "$access.deny"];
      const results = await settle(...names.map((name) => client.command(name, "client")));
      expect(results).toEqual([denied, refund, "open", denied, denied]);
      await cluster.run(client.close());
    }
    expect(await cluster.run(cluster.leader().queries.notes())).not.toContain("client");
  });

  it("admits a node's own process and timers", async () => {
    for (const { commands } of [cluster.leader(), cluster.follower()]) {
      expectTypeOf(commands.hidden).parameter(0).toEqualTypeOf<string>();
      expectTypeOf(commands.hidden).returns.toEqualTypeOf<Promise<string>>();
      const results = await settle(commands.hidden("node"), commands.refund("card"));
      expect(results).toEqual(["hidden", "refund"]);
    }
    await cluster.run(connectAs(asClient()).command("plan", 0));
    await cluster.world.runFor(100);
    expect(await cluster.run(cluster.leader().queries.notes())).toContain("timer");
  });

  it("protects the stored result of an idempotency key", async () => {
    const options = { idempotencyKey: "once" };
    await cluster.run(cluster.leader().commands.refund("card", options));
    expect(await settle(connectAs(asClient()).command("refund", "card", options))).toEqual([
      denied,
    ]);
  });

  it("gives a job the rights of its worker", async () => {
    const workers = [
      [connectAs(asClient(), "follower"), [denied, denied, denied]],
      [connectAs(asClient("admin")), [denied, denied, "refund"]],
      [cluster.follower(), ["hidden", "foreign", "refund"]],
    ] as const;
    for (const [store, expected] of workers) {
      const worker = store.jobs.startWorker(app);
      const { jobs } = cluster.leader();
      for (const via of ["commands", "complete"] as const) {
        const results = ["hidden", "foreign", "refund"].map(async (name) =>
          jobs.wait(await jobs.enqueue("relay", [via, name])),
        );
        expect(await settle(...results)).toEqual(expected);
      }
      await cluster.run(worker.close());
    }
  });

  it("lets only an administrator retry the dead letter of an internal command", async () => {
    const [writer, admin] = [connectAs(asClient(), "follower"), connectAs(asClient("admin"))];
    await cluster.run(writer.command("planFailure", null));
    await cluster.world.runFor(100);
    const name = "timer:broken";
    const { jobs } = await cluster.run(writer.jobs.list({ name, state: "failed" }));
    const id = jobs[0]?.id as string;
    expect(await settle(writer.jobs.retry(id), writer.jobs.retryAll(name))).toEqual([
      denied,
      denied,
    ]);
    // The timer fails again, so some of these arrive while its dead letter is not committed yet.
    const direct = connectAs(asClient());
    const results = new Set<unknown>();
    const repeat = async () => {
      for (let count = 0; count < 10; count++)
        results.add(await direct.jobs.retry(id).catch(({ code }) => code));
    };
    await cluster.run(admin.jobs.get(id));
    for (let round = 0; round < 10; round++) {
      expect(await settle(admin.jobs.retry(id), repeat())).toEqual([true, undefined]);
      await cluster.world.runFor(100);
    }
    expect([...results]).toEqual([denied]);
  });

  it("refuses a forged lease", async () => {
    const { command } = openConnection(...getConnectArguments(asClient()));
    const send = command as (...args: unknown[]) => Promise<unknown>;
    const results = await settle(
      send("hidden", "forged", undefined, ["1", 1]),
      send("$jobs.complete", { id: "1", token: 1, command: "hidden", input: "forged" }),
      send("open", "forged", undefined, ["1", 1]),
    );
    expect(results).toEqual([denied, denied, "OCTOPII_STORE_LEASE_LOST"]);
  });

  it("is validated with the definition", () => {
    const run = () => undefined;
    for (const access of ["read-only", "Admin", undefined])
      expect(() => defineModule({ commands: { a: { access, run } } } as object)).toThrow(/Invalid/);
    const queries = { a: { access: "admin", run } };
    expect(() => defineModule({ queries } as object)).toThrow("is a query");
  });
});

describe("the audit log", () => {
  it("names the caller and the target of each change to jobs", async () => {
    const { jobs } = connectAs(asClient());
    const actions = ["pause", "resume", "cancel", "retry", "promote", "delete"] as const;
    for (const action of actions) await settle(jobs[action]("relay"));
    await cluster.run(jobs.retryAll("relay"));
    expect(audits).toMatchObject(
      [...actions, "changeAll"].map((action) => ({
        caller: "ada",
        role: "read-write",
        arguments: { command: `$jobs.${action}`, target: "'relay'" },
      })),
    );
  });

  it("records allowed and denied changes to timers", async () => {
    for (const role of ["read-write", "admin"]) {
      const { timers } = connectAs(asClient(role));
      const calls = [timers.pause("open"), timers.resume("open"), timers.retry("none")];
      const results = await settle(...calls, timers.cancel("none"));
      expect(results.filter((one) => one === denied)).toHaveLength(role === "admin" ? 0 : 4);
      expect(audits.splice(0)).toMatchObject(Array(4).fill({ operation: "edit", role }));
    }
  });

  it("records a call in a node's own process, and on the leader that it reaches", async () => {
    await cluster.run(cluster.follower().jobs.resume("relay"));
    const { id } = cluster.follower().cluster;
    expect(audits).toMatchObject([{ caller: "(local)" }, { callerId: id }]);
  });

  it("records each admin command, and an admin's other commands once, without input", async () => {
    const [admin, writer] = [connectAs(asClient("admin")), connectAs(asClient())];
    for (const name of ["refund", "open", "refund", "open"])
      await cluster.run(admin.command(name, "secret"));
    await cluster.run(writer.command("open", "secret"));
    const commands = ["refund", "open", "refund"].map((command) => ({ command }));
    expect(audits.map((record) => record.arguments)).toEqual(commands);
  });
});
