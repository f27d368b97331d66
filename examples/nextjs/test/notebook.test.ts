import { testStore } from "@octopii/store/testing";
import { expect, test } from "vitest";
import { notebook, sessionMs } from "../lib/notebook";

const password = { salt: "salt", hash: "hash" };
const ada = { user: "ada", password, session: "ada's" };

test("mails a note, and shows it only to its author", async () => {
  await using t = await testStore(notebook);
  await t.commands.finishSignIn(ada);
  await t.commands.finishSignIn({ user: "eve", password, session: "eve's" });
  await t.commands.addNote({ session: ada.session, text: "Buy tea" });
  await t.advance(1_000);
  expect(await t.queries.notes(ada.session)).toMatchObject([{ text: "Buy tea", isMailed: true }]);
  expect(await t.queries.notes("eve's")).toEqual([]);
});

test("ends a session after 30 days", async () => {
  await using t = await testStore(notebook);
  await t.commands.finishSignIn(ada);
  await t.advance(sessionMs + 1_000);
  await expect(t.queries.notes(ada.session)).rejects.toMatchObject({ code: "SIGNED_OUT" });
});

test("allows ten attempts to sign in, and more after ten minutes", async () => {
  await using t = await testStore(notebook);
  for (let i = 0; i < 10; i++) await t.commands.startSignIn("ada");
  await expect(t.commands.startSignIn("ada")).rejects.toMatchObject({ code: "TOO_MANY_ATTEMPTS" });
  await t.advance(11 * 60_000);
  await t.commands.startSignIn("ada");
});
