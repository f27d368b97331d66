import { execFileSync } from "node:child_process";
import type { Host } from "../cluster/cluster.ts";

/** Replaces the nftables rule for the packets that a host receives. Null accepts all. */
export function setFirewall(host: Host, rule: string | null): void {
  const [program = "", ...args] = host.commandPrefix;
  const chain = `type filter hook input priority 0; ${rule === null ? "" : `${rule};`}`;
  const input = `flush ruleset\ntable inet wall { chain incoming { ${chain} }; }\n`;
  execFileSync(program, [...args, "nft", "-f", "-"], { input });
}
