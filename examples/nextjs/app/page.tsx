import { isStoreRejection } from "@octopii/store";
import { getSession } from "../lib/session";
import { store } from "../lib/store";
import { Notes } from "./notes";
import { SignIn } from "./sign-in";

export default async function Page() {
  const notes = await store.queries.notes(await getSession()).catch((error: unknown) => {
    if (isStoreRejection(error) && error.code === "SIGNED_OUT") return null;
    throw error;
  });
  return notes === null ? <SignIn /> : <Notes initial={notes} />;
}
