/** The server process of one contender. It sends its address to the parent, and exits with it. */
import { grpc } from "./grpc.ts";
import { octopii } from "./octopii.ts";

const [name, certificates = ""] = process.argv.slice(2);
process.once("disconnect", () => process.exit());
process.send?.(await (name === "grpc" ? grpc : octopii).serve(certificates));
