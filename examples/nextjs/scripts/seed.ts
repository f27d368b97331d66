// Creates the account "demo". It changes no existing account, and the password is random.
// In production, it needs a running server, because it does not call store.startAlone().
import { createToken, hashPassword } from "../lib/password";
import { store } from "../lib/store";

const user = "demo";
const texts = [
  "Open a second window, add a note there, and watch this list.",
  "Run npm run dashboard to browse the tables and the mail jobs.",
  "Edit lib/notebook.ts to add a table or a command.",
];

const password = createToken().slice(0, 16);
const salt = createToken();
const hash = await hashPassword(password, salt);
const isCreated = await store.commands.seedUser({ user, password: { salt, hash }, texts });
if (isCreated)
  console.log(`Added ${texts.length} notes. Sign in as ${user} with the password ${password}`);
else console.log(`The account ${user} already exists. Nothing was changed.`);
