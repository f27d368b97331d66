import { isRejection } from "@octopii/store";
import { getSession } from "../lib/session";
import { store } from "../lib/store";
import { Notes } from "./notes";
import { SignIn } from "./sign-in";

export default async function Page() {
  const session = await getSession();
  try {
    const user = await store.queries.user(session);
    return <Notes user={user} initial={await store.queries.notes(session)} />;
  } catch (error) {
    if (isRejection(error) && error.code === "SIGNED_OUT") return <SignIn />;
    throw error;
  }
}
