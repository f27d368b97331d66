import { createLogger, defineStore, table } from "@octopii/store";
import { z } from "zod";

const logger = createLogger();
const name = z.string().min(1).max(100);
const amount = z.number().int().positive();

export const store = defineStore({
  name: "bank",
  tables: {
    accounts: table<{ deposited: number; balance: number }>().index("balance", ["balance"]),
  },

  // A command is a synchronous transaction. It commits all of its writes or none.
  commands: {
    deposit: {
      input: z.object({ account: name, amount }),
      run({ db }, { account, amount }) {
        const row = db.accounts.get(account) ?? { deposited: 0, balance: 0 };
        const balance = row.balance + amount;
        db.accounts.set(account, { ...row, deposited: row.deposited + amount, balance });
        return { balance };
      },
    },
    transfer: {
      input: z.object({ from: name, to: name, amount }),
      run({ db, reject, enqueue }, { from, to, amount }) {
        const source = db.accounts.get(from) ?? { deposited: 0, balance: 0 };
        if (source.balance < amount) return reject("NO_FUNDS", { balance: source.balance });
        db.accounts.update(from, { balance: source.balance - amount });
        const target = db.accounts.get(to) ?? { deposited: 0, balance: 0 };
        db.accounts.set(to, { ...target, balance: target.balance + amount });
        enqueue("notify", { account: to, amount });
        return { balance: db.accounts.get(from)?.balance };
      },
    },
  },

  // A query on any node sees every command that has been acknowledged.
  queries: {
    account: ({ db }, account: string) => db.accounts.get(account),
    richest: ({ db }) => db.accounts.by.balance.range({ reverse: true, limit: 10 }),
  },

  // A job does I/O after its command has committed. It runs at least once, and throws to retry.
  jobs: {
    notify: {
      input: z.object({ account: name, amount }),
      async run({ account, amount }) {
        logger.info({}, `${account} received ${amount}`); // Call your mail service here.
      },
    },
  },
});
