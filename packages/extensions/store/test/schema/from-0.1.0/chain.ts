// A chain of migrations as the manual of 0.1.0 described them. Its functions rely on getting the
// defaults of the newest schema. record.ts runs them on that release.

import { z } from "zod";
import type { Row, Step } from "../users.ts";

const firstRows: Row[] = Array.from({ length: 9 }, (_, key) => ({
  dollars: key,
  ...(key % 4 === 3 && { isActive: false }),
  ...(key % 4 === 2 && { plan: "pro", bonus: 5 }),
}));

export const newestUser = z.object({
  cents: z.number().default(0),
  isActive: z.boolean().default(true),
  plan: z.string().default("free"),
  role: z.string(),
  points: z.number(),
});

const inPages =
  (convert: (row: Row) => Row): Step =>
  ({ db }, cursor) => {
    const page = db.users.page({ limit: 2, cursor });
    for (const { key, value } of page.entries) {
      const row = convert(value);
      if (row === null) db.users.delete(key);
      else db.users.set(key, row);
    }
    return page.cursor;
  };

/** It reads the default of `isActive`, and has its own fallback for `cents`. */
export const toCents = inPages(({ dollars, ...row }) =>
  row.isActive ? { ...row, cents: row.cents ?? 100 * dollars } : null,
);

/** It reads the default of `plan`, and repeats that of `bonus`, which the schema has dropped. */
export const addRoles = inPages(({ bonus, ...row }) => ({
  ...row,
  role: row.plan === "free" ? "guest" : "member",
  points: bonus ?? 1,
}));

export const handlers = {
  commands: {
    seed({ db }: Row) {
      for (const [key, row] of firstRows.entries()) db.users.set(key, row);
    },
  },
  queries: { all: ({ db }: Row): Row[] => db.users.range() },
};
