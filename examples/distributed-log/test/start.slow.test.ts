import { expect, it } from "vitest";
import { createWorkspace, eventually } from "./cluster.ts";

// Windows has no SIGTERM for the command to forward.
it.skipIf(process.platform === "win32")(
  "starts and stops three nodes with one command",
  { timeout: 180_000 },
  async () => {
    const { run } = await createWorkspace();
    const cluster = run("start");
    try {
      for (const id of [1, 2, 3])
        await eventually(() => cluster.lines).toContain(`Node ${id} is ready`);
      const producer = run("client", "produce", "orders");
      producer.child.stdin.end("tea\n");
      await eventually(() => producer.lines.join()).toMatch(/^\d+:\d+ tea$/);
    } finally {
      cluster.child.kill("SIGTERM");
      await cluster.exitCode;
    }
    for (const id of [1, 2, 3]) expect(cluster.lines).toContain(`Node ${id} exited with 0`);
  },
);
