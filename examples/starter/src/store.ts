import { text } from "node:stream/consumers";
import { topic } from "@octopii/coordination";
import { createLogger, defineStore, table } from "@octopii/store";
import { z } from "zod";

const logger = createLogger();
const name = z.string().min(1).max(100);
const amount = z.number().int().positive();
const invoice = z.object({ account: name, file: z.string() });

/** The messages that browsers follow. */
export const activity = topic<string>("activity", { maxAgeMs: 86_400_000 });

export const store = defineStore({
  name: "bank",
  include: [activity],
  tables: {
    accounts: table<{ deposited: number; balance: number }>().index("balance", ["balance"]),
    // An uploaded file is kept for as long as a row contains its reference.
    invoices: table<{ total?: number }, [account: string, file: string]>(),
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
    attach: {
      input: z.object({ account: name, uploads: z.array(z.looseObject({ file: z.string() })) }),
      run({ db, enqueue }, { account, uploads }) {
        for (const { file } of uploads) {
          db.invoices.set([account, file], {});
          enqueue("sumInvoice", { account, file });
        }
      },
    },
    setTotal: {
      input: invoice.extend({ total: z.number() }),
      run(context, { account, file, total }) {
        context.db.invoices.set([account, file], { total });
        activity.append(context, `${account} has an invoice of ${total}`);
      },
    },
  },

  // A query on any node sees every command that has been acknowledged.
  queries: {
    account: ({ db }, account: string) => db.accounts.get(account),
    richest: ({ db }) => db.accounts.by.balance.range({ reverse: true, limit: 10 }),
    invoice: ({ db }, key: [account: string, file: string]) => db.invoices.get(key),
  },

  // A job does I/O after its command has committed. It runs at least once, and throws to retry.
  jobs: {
    notify: {
      input: z.object({ account: name, amount }),
      async run({ account, amount }) {
        logger.info({}, `${account} received ${amount}`); // Call your mail service here.
      },
    },
    sumInvoice: {
      input: invoice,
      async run({ account, file }, { files, complete }): Promise<void> {
        const lines = (await text(await files.open(file))).split("\n");
        const total = lines
          .map(Number)
          .filter(Number.isFinite)
          .reduce((sum, n) => sum + n, 0);
        await complete.setTotal({ account, file, total }); // Commits once, with the job's end.
      },
    },
  },
});
