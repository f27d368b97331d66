// A node in its own process, whose commands end or block it.
import { defineStore, startNode, table } from "../../src/index.ts";

const later = (work: () => void): void => void Promise.resolve().then(work);

const crashing = defineStore({
  name: "crashing",
  tables: { lines: table<number>() },
  commands: {
    exit: (): void => process.exit(1),
    loop(): void {
      for (;;);
    },
    writeLater: ({ db }) => later(() => db.lines.set("tea", 1)),
    ping: () => true,
  },
});
export type Crashing = typeof crashing;

await startNode(crashing, JSON.parse(process.argv[2] as string));
process.on("disconnect", () => process.exit());
