import { join } from "node:path";
import { expect, it } from "vitest";
import { runCreateApp } from "../../install/test/template-project.ts";
import type { ImageStore } from "../images.ts";
import { runUnderKubelet } from "./run-under-kubelet.ts";

async function buildImages(images: ImageStore, directory: string): Promise<string[]> {
  await images.buildOctopii();
  const starter = join(directory, "starter");
  await runCreateApp(starter, "--template=starter");
  await images.build("starter", starter);
  return ["octopii", "starter"];
}

it("runs the chart and its runbooks under a kubelet", { timeout: 1_740_000 }, async (context) => {
  const { lines, output } = await runUnderKubelet(context, "run-runbooks.ts", buildImages);
  expect(lines, output).toEqual([
    "install",
    "upgrade",
    "scale from 3 to 5",
    "scale from 5 to 3",
    "lost volume",
    "restore",
    "recover",
    "reinstall",
    "second release",
    "scale from 1 to 3",
    "scale from 3 to 1",
    "restore a continuous backup",
    "application",
  ]);
});
