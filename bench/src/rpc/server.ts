/** The server process of one contender. It sends its address to the parent, and exits with it. */
import { type ContenderName, contenders } from "./contenders.js";

const [name, certificates = ""] = process.argv.slice(2);
process.once("disconnect", () => process.exit());
process.send?.(await contenders[name as ContenderName].serve(certificates));
