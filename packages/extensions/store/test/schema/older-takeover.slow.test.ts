import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { defineStore, isRejection, table } from "../../src/index.ts";

/** With `hasAdditions`, a release has a unique index, a longer TTL, a job type and a command. */
function define(release: number, hasAdditions = false) {
  const users = table<{ email: string }>();
  const additions = (hasAdditions ? { remind: () => undefined } : {}) as {
    remind: () => undefined;
  };
  return defineStore({
    name: "app",
    release,
    tables: {
      users: hasAdditions ? users.unique("email", ["email"]) : users,
      sessions: table<boolean>({ ttlMs: hasAdditions ? 3_600_000 : 1_000 }),
    },
    commands: {
      ...additions,
      signUp({ db }, id: string) {
        db.users.set(id, { email: "ada@example.com" });
      },
      logIn: ({ db }) => db.sessions.set("ada", true),
      plan({ enqueue, schedule }) {
        enqueue("remind", undefined, { delayMs: 3_600_000 });
        schedule({ key: "timer", afterMs: 5_000 }, "remind");
      },
    },
    queries: {
      describe: ({ db, jobs }) => ({
        hasSession: db.sessions.get("ada") === true,
        deadLetters: jobs.status().reduce((sum, { counts }) => sum + counts.failed, 0),
      }),
    },
    jobs: additions,
  });
}

const declared = { isUnique: true, hasSession: true, deadLetters: 0 };
const withdrawn = { isUnique: false, hasSession: false, deadLetters: 2 };

describe.each([1, 3])("a member of %i whose node passes to older code", (size) => {
  it.each([
    ["a rollback", 1, false],
    ["an equal release", 3, true],
    ["a newer release", 4, true],
  ])("declares the newer release until %s", async (_, lastRelease, lastKeepsNewer) => {
    const { world, run, node, startNode, elect } = await startCluster(define(1), { size });
    const replace = async (application: ReturnType<typeof define>, keepsNewerReleases: boolean) => {
      await run(node(1).close());
      await startNode(1, { application, dependencies: { keepsNewerReleases } });
      await world.runFor(3_000);
    };
    const observe = async () => {
      const { commands, queries } = await elect();
      await run(commands.logIn());
      await world.runFor(11_000);
      const isUnique = await run(commands.signUp("twin").then(() => false, isRejection));
      return { isUnique, ...(await run(queries.describe())) };
    };
    await replace(define(3, true), false);
    await run(node(1).commands.signUp("ada"));
    await run(node(1).commands.plan());
    for (const release of [2, 1]) {
      await replace(define(release), true);
      expect(await observe()).toEqual(declared);
    }
    await replace(define(lastRelease), lastKeepsNewer);
    expect(await observe()).toEqual(withdrawn);
  });
});
