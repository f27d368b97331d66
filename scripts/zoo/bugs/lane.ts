import type { Bug } from "../bug.js";

const bug = (name: string, file: string, find: string, replace: string): Bug => ({
  name,
  home: "lane",
  patches: [{ file: `shipping-lane/src/${file}`, find, replace }],
});

/** Mistakes in @octopii/shipping-lane, by which members send each other files. */
export const laneBugs: readonly Bug[] = [
  bug(
    "publish a file before it is flushed",
    "receiving/file-target.ts",
    "      await file.sync();\n      await file.close();",
    "      await file.close();",
  ),
  bug(
    "call a file safe before its name is",
    "receiving/file-target.ts",
    "      await directories.flush(directoryOf(path));",
    "      directoryOf(path);",
  ),
  bug(
    "call a file safe before it is published",
    "receiving/reception.ts",
    "    await target.publish();",
    "    void target.publish().catch(() => undefined);",
  ),
  bug(
    "write a chunk over the end of the last",
    "receiving/file-target.ts",
    "      this.#position += data.length;",
    "      this.#position += data.length - 1;",
  ),
  bug(
    "give a free place to nobody who waits",
    "sending/slots.ts",
    "      return proceed();",
    "      return;",
  ),
];
