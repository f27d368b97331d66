import { cpSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { runStep } from "../../shared/run.ts";
import type { ImageStore } from "../images.ts";
import { runUnderKubelet } from "./run-under-kubelet.ts";

/** Builds the counter's image from the built packages. The CLI depends on all that it imports. */
async function buildImage(images: ImageStore, directory: string): Promise<string[]> {
  const context = join(directory, "counter");
  await runStep({}, "pnpm", "--filter=@octopii/cli", "deploy", "--prod", context);
  cpSync(join(import.meta.dirname, "../kubernetes/counter"), context, { recursive: true });
  await images.build("counter", context);
  return ["counter"];
}

it("stops faulty deploys and finishes correct ones", { timeout: 1_740_000 }, async (context) => {
  const { lines, output } = await runUnderKubelet(context, "run-migrations.ts", buildImage);
  for (const kind of ["typed", "store"])
    expect(
      lines.filter((line) => line.startsWith(kind)),
      output,
    ).toEqual([
      `${kind}: a throwing migration stops`,
      `${kind}: an old pod restarts before the migration`,
      `${kind}: an old pod is deleted`,
      `${kind}: the migration is corrected`,
      `${kind}: a rollback stops`,
      `${kind}: the rollback is corrected`,
      `${kind}: an old pod restarts after the migration`,
      `${kind}: the rollout replaces that pod`,
      `${kind}: all pods restart together`,
      `${kind}-single: one node migrates`,
    ]);
});
