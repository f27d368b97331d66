import { defineStore, table } from "@octopii/store";

/**
 * Every command checks its tenant's row, so a request that reaches the wrong cluster writes
 * nothing. To close a tenant, delete its data but keep that row, so that its name is never reused.
 */
export const shop = defineStore({
  name: "shop",
  tables: { tenants: table<{ owner: string; orders: number }>() },
  commands: {
    createTenant({ db, reject }, { tenant, owner }: { tenant: string; owner: string }) {
      const row = db.tenants.get(tenant);
      if (row === undefined) return db.tenants.insert(tenant, { owner, orders: 0 });
      return row.owner === owner ? undefined : reject("NAME_TAKEN");
    },
    order({ db, reject }, tenant: string) {
      const row = db.tenants.get(tenant);
      if (row === undefined) return reject("UNKNOWN_TENANT");
      db.tenants.update(tenant, { orders: row.orders + 1 });
      return row.orders + 1;
    },
  },
  queries: { hasTenant: ({ db }, tenant: string) => db.tenants.get(tenant) !== undefined },
});
