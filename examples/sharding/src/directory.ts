import { defineStore, table } from "@octopii/store";
import { z } from "zod";

export const tenantName = z.string().regex(/^[a-z0-9-]{1,63}$/);

/** Keeps a tenant's first assignment, so that two routers cannot create it in two clusters. */
export const directory = defineStore({
  name: "directory",
  tables: { assignments: table<string>() },
  commands: {
    assign: {
      input: z.object({ tenant: tenantName, cluster: z.string() }),
      run({ db }, { tenant, cluster }) {
        const assigned = db.assignments.get(tenant);
        if (assigned !== undefined) return assigned;
        db.assignments.insert(tenant, cluster);
        return cluster;
      },
    },
  },
});
