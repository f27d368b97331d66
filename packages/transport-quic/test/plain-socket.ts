import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";

/** Opens a plain UDP socket on loopback. */
export async function plainSocket(): Promise<Socket> {
  const socket = createSocket("udp4");
  socket.bind(0, "127.0.0.1");
  await once(socket, "listening");
  return socket;
}

export const getPort = (address: string): number => Number(address.split(":").at(-1));
