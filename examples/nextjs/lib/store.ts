import { createHttpHandler } from "@octopii/http";
import { openStore } from "@octopii/store";
import { notebook } from "./notebook";

/** Import this from server code only. All pages and routes share one node. */
export const store = openStore(
  notebook,
  {},
  { createMonitor: (node) => createHttpHandler(node, { basePath: "/ops" }) },
);
