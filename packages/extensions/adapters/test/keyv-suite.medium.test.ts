import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import keyvTestSuite, { keyvIteratorTests } from "@keyv/test-suite";
import { type StoreNode, startNode } from "@octopii/store";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import Keyv from "keyv";
import * as vitest from "vitest";
import { adaptersStore } from "../src/index.js";
import { KeyvStore } from "../src/keyv/index.js";

let node: StoreNode<typeof adaptersStore>;

vitest.beforeAll(async () => {
  const directory = mkdtempSync(join(tmpdir(), "octopii-keyv-"));
  const members = [{ id: 1, address: `127.0.0.1:${await reservePort()}` }];
  const options = { id: 1, cluster: "development", directory, members, dev: true };
  node = await startNode(adaptersStore, { ...options, transport: "tcp" });
  return async () => {
    await node.close();
    rmSync(directory, { recursive: true, force: true });
  };
});

keyvTestSuite(vitest, Keyv, () => new KeyvStore(node));
keyvIteratorTests(vitest, Keyv, () => new KeyvStore(node));
