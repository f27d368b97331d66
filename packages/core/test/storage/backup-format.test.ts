import { readU32 } from "@octopii/common";
import { expect, it } from "vitest";
import { SessionTable } from "../../src/replication/session-table.ts";
import { encodeManifest, type Manifest } from "../../src/storage/backup/backup-format.ts";

// Verifying or restoring a backup does not decode its sessions. If only their format changed, both
// would accept a backup from which no node can start. Both check the cluster version, so raise it.
it("pins the format of the sessions in a backup", () => {
  const [sessions] = new SessionTable().encode();
  const backup = readU32(encodeManifest({} as Manifest), "OCTOBKUP".length);
  expect({ sessions: sessions?.[0], backup }).toEqual({ sessions: 3, backup: 2 });
});
