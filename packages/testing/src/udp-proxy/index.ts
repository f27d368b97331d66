/**
 * A UDP proxy that injects seeded faults between real sockets: loss, delay, reordering,
 * duplication, corruption and partitions.
 *
 * @packageDocumentation
 */
export { openUdpProxy, type UdpProxy, type UdpProxyStats } from "./adapters/udp-proxy.js";
export type { UdpFaults, UdpProxyOptions } from "./options.js";
