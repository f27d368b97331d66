/** Why a node with the transport `auto` refuses QUIC. Dialers compare the close reason. */
export const quicRefusals = {
  /** The dial fails and is retried, because a connection over TCP would stay on TCP. */
  starting: "the node is starting",
  nonMember: "QUIC is only for current members",
  client: 'this node accepts clients only over TCP, so set the transport to "auto" or "tcp"',
} as const;
