import { expect, it } from "vitest";
import { z } from "zod";
import { defineStore, missing, table } from "../../src/index.ts";
import { testStore } from "../../src/testing.ts";

const profile = z.object({
  name: z.string(),
  isPublic: z.boolean().default(true),
  style: z.object({ theme: z.string().default("light"), size: z.number() }).optional(),
  token: z.string().optional(),
});
const patch = profile.partial().extend({ id: z.string() });
const ada = { name: "Ada", isPublic: false, style: { theme: "dark", size: 1 }, token: "link" };

const definition = defineStore({
  name: "profiles",
  tables: { profiles: table(profile) },
  commands: {
    seed({ db }) {
      db.profiles.set("ada", ada);
      db.profiles.set("bob", { name: "Bob", isPublic: true });
    },
    patchAll: {
      input: z.array(patch),
      run({ db }, patches) {
        for (const { id, ...changes } of patches) db.profiles.update(id, changes);
      },
    },
    rename: {
      input: z.object({ fullName: z.string() }).transform(({ fullName }) => ({ name: fullName })),
      run: ({ db }, input) => db.profiles.update("ada", Object.assign(input, { isPublic: true })),
    },
    redeem({ db }, style: "delete" | "undefined" | "missing" | "copy") {
      const row = db.profiles.range()[0]?.value as typeof ada | z.output<typeof profile>;
      if (style === "delete") delete row.token;
      if (style === "undefined") row.token = undefined;
      if (style === "missing") return db.profiles.update("ada", { ...row, token: missing });
      return db.profiles.update("ada", style === "copy" ? (db.profiles.get("bob") ?? {}) : row);
    },
  },
  queries: { get: ({ db }, id: string) => db.profiles.get(id) },
});

it("refuses to overwrite a stored value with a default of the input", async () => {
  await using store = await testStore(definition);
  const { commands, queries } = store;
  await commands.seed();
  await expect(commands.patchAll([{ id: "ada", name: "A" }])).rejects.toThrow("overwrite isPublic");
  const nested = commands.patchAll([{ id: "ada", isPublic: false, style: { size: 2 } }]);
  await expect(nested).rejects.toThrow("overwrite style.theme");
  expect(await queries.get("ada")).toEqual(ada);
  // The default equals Bob's value, or replaces none.
  await commands.patchAll([{ id: "bob", style: { size: 2 } }]);
  await commands.rename({ fullName: "Ada L." });
  expect(await queries.get("ada")).toEqual({ ...ada, name: "Ada L.", isPublic: true });
});

it("refuses a row that the command has read and then removed a field from", async () => {
  await using store = await testStore(definition);
  const { commands, queries } = store;
  await commands.seed();
  for (const style of ["delete", "undefined"] as const)
    await expect(commands.redeem(style)).rejects.toThrow("has removed token");
  await commands.redeem("copy");
  expect(await queries.get("ada")).toMatchObject({ name: "Bob", token: "link" });
  await commands.redeem("missing");
  expect(await queries.get("ada")).not.toHaveProperty("token");
});
