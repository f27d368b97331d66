import { expect, it, onTestFinished, vi } from "vitest";
import { createRpc } from "../src/index.ts";
import { bytesOneWay } from "./support/bytes-method.ts";
import { createConnectionPair } from "./support/fake-connection.ts";
import { ManualTime } from "./support/manual-time.ts";

it("prints a failed one-way handler to stderr by default", async () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const time = new ManualTime();
  const rpc = createRpc({ clock: time, scheduler: time });
  const [near, far] = createConnectionPair(time, {});
  rpc.router.onOneWay(bytesOneWay("note"), () => Promise.reject(new Error("disk full")));
  rpc.serve(far);
  rpc.client(near).notify(bytesOneWay("note"), new Uint8Array(1));
  await time.settle();
  await expect.poll(() => write.mock.calls.join()).toMatch(/One-way handler failed .*disk full/);
});
