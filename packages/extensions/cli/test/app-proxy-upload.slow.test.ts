import { once } from "node:events";
import { createServer, request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { httpLimits } from "@octopii/system";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";
import { serveAppProxy } from "../src/dev/app-proxy.ts";

it("passes on an upload that takes longer than the other listeners allow", async () => {
  const port = await reservePort();
  const app = createServer((incoming, response) => incoming.pipe(response));
  onTestFinished(() => void app.close());
  await once(app.listen(port, "127.0.0.1"), "listening");
  const proxy = await serveAppProxy(await reservePort(), () => [port]);
  onTestFinished(() => proxy.close());

  const upload = request(proxy.url, { method: "POST" });
  const responded = once(upload, "response");
  upload.write("slow ");
  // node:http measures this limit with a native clock, which fake timers do not advance.
  await sleep(httpLimits.requestTimeout + 2 * httpLimits.connectionsCheckingInterval);
  upload.end("upload");
  const [response] = await responded;
  expect(response.statusCode).toBe(200);
  expect(await text(response)).toBe("slow upload");
});
