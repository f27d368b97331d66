import { join } from "node:path";
import { expect, it } from "vitest";
import { describeFailure, run, scriptCommand } from "../../shared/run.js";
import type { ImageStore } from "../images.js";
import { runUnderKubelet } from "./run-under-kubelet.js";

async function buildImages(images: ImageStore, directory: string): Promise<string[]> {
  await images.buildOctopii();
  const starter = join(directory, "starter");
  const env = { NODE_EXTRA_CA_CERTS: process.env.OCTOPII_TEST_EXTRA_CA_CERTS };
  const createApp = scriptCommand("tools/install/create-app.ts", starter, "--template=starter");
  const created = await run(...createApp, { output: "capture", timeoutMs: 1_200_000, env });
  expect(describeFailure(created), created.output).toBeNull();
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
