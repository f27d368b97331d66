import { defineStore, table } from "@octopii/store";
import { z } from "zod";

interface Reservation {
  readonly sku: string;
  readonly quantity: number;
}

const item = z.object({ sku: z.string(), quantity: z.number().int().positive() });

export const shop = defineStore({
  name: "shop",
  tables: { stock: table<number>(), reservations: table<Reservation>() },
  commands: {
    restock: {
      input: item,
      run({ db }, { sku, quantity }) {
        db.stock.set(sku, (db.stock.get(sku) ?? 0) + quantity);
      },
    },
    reserve: {
      input: item.extend({ ttlMs: z.number().int().positive().default(60_000) }),
      run({ db, reject, schedule }, { sku, quantity, ttlMs }) {
        const available = db.stock.get(sku) ?? 0;
        if (available < quantity) return reject("OUT_OF_STOCK", { available });
        const id = crypto.randomUUID(); // Safe, because only the leader runs commands.
        db.stock.set(sku, available - quantity);
        db.reservations.set(id, { sku, quantity });
        schedule({ key: id, afterMs: ttlMs }, "release", id);
        return id;
      },
    },
    release({ db }, id: string) {
      const reservation = db.reservations.get(id);
      if (reservation === undefined) return;
      db.reservations.delete(id);
      db.stock.set(reservation.sku, (db.stock.get(reservation.sku) ?? 0) + reservation.quantity);
    },
    order: {
      input: z.object({ id: z.string(), email: z.email() }),
      run({ db, reject, cancel, enqueue }, { id, email }) {
        const reservation = db.reservations.get(id);
        if (reservation === undefined) return reject("NO_SUCH_RESERVATION", { id });
        db.reservations.delete(id);
        cancel(id);
        return enqueue("sendReceipt", { email, ...reservation });
      },
    },
  },
  queries: { available: ({ db }, sku: string) => db.stock.get(sku) ?? 0 },
  jobs: {
    // Runs at least once. Give `id` to the mail service, so that it can discard duplicates.
    async sendReceipt({ email, sku, quantity }: Reservation & { email: string }, { id }) {
      console.log(`receipt ${id} to ${email}: ${quantity} ${sku}`);
    },
  },
});
