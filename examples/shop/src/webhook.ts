import { createHmac } from "node:crypto";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { BlockList } from "node:net";
import { UnrecoverableError } from "@octopii/store";

/** The IPv4 ranges that are not on the public internet (RFC 6890). */
const internalRanges = {
  "0.0.0.0": 8,
  "10.0.0.0": 8,
  "100.64.0.0": 10,
  "127.0.0.0": 8,
  "169.254.0.0": 16,
  "172.16.0.0": 12,
  "192.0.0.0": 24,
  "192.168.0.0": 16,
  "198.18.0.0": 15,
  "224.0.0.0": 3,
};
const internal = new BlockList();
for (const [address, prefix] of Object.entries(internalRanges)) internal.addSubnet(address, prefix);

/**
 * Posts a signed event, and throws unless the status is 2xx. A tenant chooses the URL, so this
 * connects only to the public address that it has checked, and follows no redirect.
 */
export async function postWebhook(
  { url, secret }: { url: string; secret: string },
  event: object,
  signal: AbortSignal,
): Promise<void> {
  const { protocol, host, hostname } = new URL(url);
  const { address } = await lookup(hostname, { family: 4 });
  const isLocalTest = process.env.NODE_ENV === "development" && address === "127.0.0.1";
  if (!isLocalTest && (protocol !== "https:" || internal.check(address)))
    throw new UnrecoverableError(`A webhook needs HTTPS and a public address, unlike ${host}.`);

  const body = JSON.stringify({ ...event, sentAt: new Date() });
  const signature = createHmac("sha256", secret).update(body).digest("hex");
  const headers = { Host: host, "Content-Type": "application/json", "Shop-Signature": signature };
  const options = { method: "POST", hostname: address, headers, signal };
  const client = protocol === "https:" ? https : http;
  const request = client.request(url, options);
  request.end(body);
  const [{ statusCode }] = await once(request, "response");
  request.destroy();
  if (statusCode < 200 || statusCode > 299) throw new Error(`${host} returned ${statusCode}.`);
}
