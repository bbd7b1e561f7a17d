const POLYNOMIAL = 0x9a6c9329ac4bc9b5n;

/** CRC lookup table: the high and the low 32 bits for each byte value. */
const TABLE = Uint32Array.from({ length: 512 }, (_, at) => {
  let crc = BigInt(at >> 1);
  for (let bit = 0; bit < 8; bit += 1) crc = (crc & 1n) === 1n ? (crc >> 1n) ^ POLYNOMIAL : crc >> 1n;
  return Number(at % 2 === 0 ? crc >> 32n : crc & 0xffffffffn);
});

/** Computes CRC-64/NVME in S3's format: 8 big-endian bytes as base64. */
export function computeCrc64Base64(body: Uint8Array): string {
  let high = -1;
  let low = -1;
  for (let index = 0; index < body.length; index += 1) {
    const at = ((low ^ (body[index] ?? 0)) & 0xff) * 2;
    low = ((low >>> 8) | (high << 24)) ^ (TABLE[at + 1] ?? 0);
    high = (high >>> 8) ^ (TABLE[at] ?? 0);
  }
  const bytes = Buffer.alloc(8);
  bytes.writeInt32BE(~high, 0);
  bytes.writeInt32BE(~low, 4);
  return bytes.toString('base64');
}
