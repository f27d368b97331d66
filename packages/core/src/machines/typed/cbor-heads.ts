/** The first bytes of CBOR's items (RFC 8949 §3). */
export const heads = {
  unsigned: 0x00,
  negative: 0x20,
  bytes: 0x40,
  text: 0x60,
  array: 0x80,
  map: 0xa0,
  tag: 0xc0,
  date: 0xc1,
  simple: 0xe0,
  float64: 0xfb,
} as const;

/** CBOR numbers these from 20 on (RFC 8949 §3.3). */
export const simpleValues: readonly unknown[] = [false, true, null, undefined];
