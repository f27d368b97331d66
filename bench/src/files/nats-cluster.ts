import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { findFreePort, loopback, Member } from "../cluster/cluster.ts";
import { writeSelfSignedCertificate } from "../cluster/self-signed-certificate.ts";
import { findGoPeer } from "../peers/go-peer.ts";

/** The version is that of `peers/nats/go.mod`. */
export const natsTitle = "NATS 2.15.4 object store";

/** Returns three servers that have not started, and their client's options. Null without Go. */
export async function createNatsCluster(
  directory: string,
): Promise<{ servers: Member[]; clientOptions: { servers: string[] } } | null> {
  const program = findGoPeer("nats", "nats-server", "github.com/nats-io/nats-server/v2");
  if (program === null) return null;
  writeSelfSignedCertificate(directory, [loopback.ip]);
  const [certFile, keyFile] = [join(directory, "tls.crt"), join(directory, "tls.key")];
  const tls = { cert_file: certFile, key_file: keyFile, ca_file: certFile, verify: true };
  const findAddress = async (): Promise<string> => `${loopback.ip}:${await findFreePort()}`;
  const addresses = await Promise.all([1, 2, 3].map(findAddress));
  const routeAddresses = await Promise.all(addresses.map(findAddress));
  const routes = routeAddresses.map((address) => `nats://${address}`);
  const servers = addresses.map((listen, at) => {
    const home = join(directory, `nats-${at + 1}`);
    const config = {
      server_name: `nats-${at + 1}`,
      listen,
      tls,
      // By default, a server disconnects a client that has 64 MiB of downloads outstanding.
      max_pending: 1024 ** 3,
      write_deadline: "60s",
      // Each read creates a consumer, of which a stream may have only 1,000 by default.
      jetstream: {
        store_dir: home,
        sync_interval: "always",
        limits: { default_max_consumers: -1 },
      },
      cluster: { name: "bench", listen: routeAddresses[at], routes, tls },
    };
    writeFileSync(`${home}.conf`, JSON.stringify(config, null, 2));
    return new Member(listen, [program, "--config", `${home}.conf`], `${home}.log`);
  });
  const clientOptions = { servers: addresses, tls: { certFile, keyFile, caFile: certFile } };
  return { servers, clientOptions };
}
