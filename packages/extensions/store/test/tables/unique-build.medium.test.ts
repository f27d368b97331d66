import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { defineStore } from "../../src/index.ts";
import { createPeople, type Person, plain } from "./directory.ts";

type SignUp = [key: number, email: string];
type Commands = { signUp(input: SignUp): Promise<void> };

const unique = plain.unique("email", ["email"]);

const define = (release: number) =>
  defineStore({
    name: "directory",
    release,
    version: release < 2 ? 1 : 2,
    tables: { people: (release === 0 ? plain : unique) as typeof unique },
    commands: {
      put({ db }, rows: [number, Person][]) {
        for (const [key, value] of rows) db.people.set(key, value);
      },
      removeFirst({ db }, limit: number) {
        for (const key of db.people.keys({ limit })) db.people.delete(key);
      },
      signUp: ({ db }, [key, email]: SignUp) => void db.people.update(key, { email }),
      trySignUp({ db }, [key, email]: SignUp) {
        try {
          return db.people.update(key, { email });
        } catch {
          return false;
        }
      },
      signUpLater({ schedule, enqueue }) {
        schedule({ key: "timer", afterMs: 10_000 }, "signUp", [290, "timer"]);
        return enqueue("signUp", [291, "job"], { delayMs: 10_000 });
      },
    },
    queries: {
      state: ({ db }) => db.people.by.email.status().state,
      emails: ({ db }, keys: number[]) => keys.map((key) => db.people.get(key)?.email),
    },
    jobs: {
      signUp: {
        maxAttempts: 1,
        run: (input: SignUp, { commands }: { commands: unknown }) =>
          (commands as Commands).signUp(input),
      },
    },
    migrations:
      release < 2
        ? {}
        : {
            2: {
              from: { people: plain },
              step: ({ db }) => void db.people.update(280, { email: "moved" }),
            },
          },
    onElected: ({ db }) => void db.people.update(281, { email: `r${release}` }),
  });

/** Starts a build that the quota holds back until rows are removed. */
async function startBuild() {
  const cluster = await startCluster(define(0), {
    size: 1,
    options: { maxDataBytes: 15_000, tickMs: 50 },
  });
  const { run, leader, restart, elect } = cluster;
  const deploy = async (release: number) => {
    await restart(1, define(release));
    return elect();
  };
  const jobId = await run(leader().commands.signUpLater());
  await run(leader().commands.put(createPeople(300)));
  return { ...cluster, deploy, jobId, node: await deploy(1) };
}

it("lets a claim of a unique value wait for the build, even if its handler catches", async () => {
  const { world, run, node, jobId } = await startBuild();
  const { commands, queries } = node;
  await expect(run(commands.signUp([292, "late"]))).rejects.toMatchObject({
    code: "OCTOPII_TIMEOUT",
    outcome: "failed",
    cause: { code: "OCTOPII_STORE_INDEX_NOT_READY" },
  });
  await world.runFor(13_000);
  expect(await run(queries.emails([290, 291]))).toEqual(["290@x", "291@x"]);

  const waiting = Promise.all([
    commands.signUp([292, "299@x"]).catch((error) => error.code),
    commands.trySignUp([293, "keyed"], { idempotencyKey: "k" }),
    commands.trySignUp([294, "back"], { background: true }),
  ]);
  await world.runFor(1_000);
  await run(commands.removeFirst(250));
  expect(await run(waiting)).toEqual(["UNIQUE_VIOLATION", true, true]);
  await run(node.jobs.wait(jobId));
  await world.runFor(5_000);
  expect(await run(queries.emails([290, 291]))).toEqual(["timer", "job"]);
  expect(await run(queries.state())).toBe("ready");
});

it("runs other writes, a migration and onElected during the build", async () => {
  const { run, node, deploy } = await startBuild();
  await run(node.commands.put([[1, { email: "1@x", city: "c" }]]));
  await run(node.commands.removeFirst(1));
  const { queries } = await deploy(2);
  expect(await run(queries.emails([280, 281]))).toEqual(["moved", "r2"]);
  expect(await run(queries.state())).toBe("building");
});
