import { type CronRun, withCron } from "@octopii/coordination";
import { closeOnSignal, defineStore, startNode, table } from "@octopii/store";

const reports = defineStore({
  name: "reports",
  tables: { counters: table<number>() },
  commands: {
    // Commits once per cluster for each scheduled time.
    report({ db, enqueue }, { scheduledAt }: CronRun) {
      const number = (db.counters.get("reports") ?? 0) + 1;
      db.counters.set("reports", number);
      enqueue("send", `report ${number} for ${new Date(scheduledAt).toISOString()}`);
    },
  },
  // Runs at least once, after the commit.
  jobs: { send: async (text: string) => console.log(text) },
});

const node = await startNode(
  withCron(reports, {
    report: { schedule: "* * * * * *", timeZone: "Europe/Paris", missed: "all" },
  }),
);
closeOnSignal(node);
