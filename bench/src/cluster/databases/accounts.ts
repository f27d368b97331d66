import { coordination } from "@octopii/coordination";
import { defineStore, table } from "@octopii/store";

/** The keys of `@octopii/coordination`, and accounts. */
export const accountsStore = defineStore({
  name: "accounts",
  include: [coordination()],
  tables: { accounts: table<number>() },
  commands: {
    transfer({ db }, { from, to }: { from: string; to: string }) {
      const balance = (db.accounts.get(from) ?? 0) - 1;
      db.accounts.set(from, balance);
      db.accounts.set(to, (db.accounts.get(to) ?? 0) + 1);
      return balance;
    },
  },
});
