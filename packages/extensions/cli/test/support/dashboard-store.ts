import { coordination, withCron } from "@octopii/coordination";
import { defineStore, table, UnrecoverableError } from "@octopii/store";

/** Creates an element, and runs a script, wherever it is parsed as HTML. */
export const markup = `"'></script></textarea><img src=x onerror=alert(1)>`;

interface User {
  readonly email: string;
  readonly plan: string;
  readonly joined: Date;
  readonly credit: bigint;
  readonly isActive: boolean;
}

const base = defineStore({
  name: "shop",
  include: [coordination()],
  tables: {
    users: table<User>().unique("email", ["email"]).index("plan", ["plan", "joined"]),
    sessions: table<unknown>({ ttlMs: 60_000_000 }),
    drafts: table<number>(),
    labels: table<number>(),
    orders: table<{ status: string; paidAt?: Date; note?: string }, [string, string]>().index(
      "status",
      ["status", "paidAt"],
    ),
    notes: table<unknown, [string, number]>(),
  },
  commands: {
    seed({ db, enqueue, schedule }) {
      for (let id = 100; id < 160; id++)
        db.users.set(String(id), {
          email: `user${id}@example.com`,
          plan: id % 20 === 0 ? "team" : "free",
          joined: new Date(Date.UTC(2030, 0, id - 99)),
          credit: BigInt(id) ** 9n,
          isActive: id % 3 > 0,
        });
      db.notes.set([markup, 1], { [markup]: markup, reversed: "a\u202eb" });
      db.notes.set(["other", 1], { reversed: "no" });
      enqueue("webhook", { url: markup });
      enqueue("webhook", { url: "https://example.com/hook" }, { delayMs: 3_600_000 });
      schedule({ key: markup, afterMs: 3_600_000 }, "remind", markup);
    },
    remind: ({ db }, text: string) => db.notes.set(["reminder", 1], text),
    report: () => undefined,
    chargeCard() {
      throw new Error(markup);
    },
  },
  queries: { countUsers: ({ db }) => db.users.count() },
  jobs: {
    webhook: function deliverWebhook({ url }: { url: string }) {
      throw new UnrecoverableError(`Cannot reach ${url}`);
    },
  },
});

export const shop = withCron(base, { report: { schedule: "0 3 * * *", timeZone: "Europe/Paris" } });
