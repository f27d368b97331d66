import { expect, it, onTestFinished, vi } from "vitest";
import { ConfigFile } from "../src/config/config-file.js";
import { readEtcdSettings } from "../src/config/etcd-settings.js";
import { openNodeConfig } from "../src/config/node-config.js";
import { loadEtcd } from "../src/node/etcd.js";

it("reads the etcd settings from variables", () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("OCTOPII_ETCD", "2379");
  vi.stubEnv("OCTOPII_ETCD_MAX_TXN_OPS", "500");
  vi.stubEnv("OCTOPII_ADVERTISE_CLIENT_URLS", "https://a:2379, https://b:2379");
  expect(readEtcdSettings(openNodeConfig(undefined))).toEqual({
    etcd: "2379",
    etcdMaxTxnOps: 500,
    advertiseClientUrls: ["https://a:2379", "https://b:2379"],
  });
});

it("reports each invalid etcd field of a configuration", () => {
  const fields = { advertiseClientUrls: ["https://0.0.0.0:2379"], etcdMaxTxnKeys: 0 };
  const file = new ConfigFile(undefined, null);
  file.addDefaults(fields);
  readEtcdSettings(file);
  expect(file.problems).toEqual([
    expect.stringContaining("advertiseClientUrls must be URLs that clients can dial"),
    "etcdMaxTxnKeys must be an integer of at least 1, but it is 0",
  ]);
});

it("refuses a limit with which a lease could not expire", async () => {
  const flags = { etcd: "2379", etcdMaxTxnKeys: 20_000 };
  await expect(loadEtcd(flags)).rejects.toThrow("set maxEntryBytes to 32000000");
  expect(await loadEtcd(flags, 32_000_000)).not.toBeNull();
});

it("refuses an etcd setting without --etcd", async () => {
  await expect(loadEtcd({ etcdMaxTxnOps: 500 })).rejects.toThrow("require --etcd");
});
