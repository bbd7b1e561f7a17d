// A channel's record in the result of `staticbackup`, as Core Lightning's `common/scb_wire.csv` defines it: its number,
// id, peer, address, funding output, amount and type, and then optional fields.

const CHANNEL_ID_AT = 8;
const PEER_AT = CHANNEL_ID_AT + 32;
const ADDRESS_AT = PEER_AT + 33;
const PORT_FUNDING_AMOUNT_BYTES = 2 + 36 + 8;
const OPTIONS_LENGTH_BYTES = 4;

/** By address type, from BOLT 7. A host name has its length in its first byte. */
const ADDRESS_BYTES: Readonly<Record<number, number>> = { 1: 4, 2: 16, 3: 10, 4: 35 };
const HOST_NAME_TYPE = 5;

/** The optional field with the peer's revocation secrets. It starts with an index that counts down from `NO_REVOCATIONS`. */
const SECRETS_TYPE = 1;
const NO_REVOCATIONS = 2n ** 48n;

/** In a field's length: two more bytes follow. */
const LONG_LENGTH = 0xfd;

export const getChannelId = (record: string): string => record.slice(2 * CHANNEL_ID_AT, 2 * PEER_AT);

/**
 * Changes a record so that lightningd takes the peer's closing transaction for an unknown one, and claims our output.
 *
 * If the transaction's number is the record's count of revocations, or one more, lightningd expects to recognize every
 * output. But the record lacks the key of the peer's anchor, so onchaind exits before it finds the funds (26.06.6). That
 * would happen to every channel without a payment since the backup.
 *
 * A record in another format is returned unchanged.
 */
export function hideRevocationCount(record: string): string {
  const bytes = Buffer.from(record, 'hex');
  const optionsAt = locateOptions(bytes);
  if (optionsAt === undefined || bytes[optionsAt] !== SECRETS_TYPE) return record;

  const indexAt = optionsAt + (bytes[optionsAt + 1] === LONG_LENGTH ? 4 : 2);
  if (indexAt + 8 > bytes.length) return record;

  // A count of zero would still fit. Without the optional fields, lightningd cannot read the transaction's number.
  const revocations = NO_REVOCATIONS - bytes.readBigUInt64BE(indexAt);
  if (revocations < 2n) return bytes.fill(0, optionsAt - OPTIONS_LENGTH_BYTES).toString('hex', 0, optionsAt);

  // The secrets stay, so lightningd still punishes a state that was revoked before the backup.
  bytes.writeBigUInt64BE(NO_REVOCATIONS, indexAt);
  return bytes.toString('hex');
}

/** Undefined unless the optional fields end exactly where the record does. */
function locateOptions(bytes: Buffer): number | undefined {
  const [addressType = 0, hostNameBytes = 0] = bytes.subarray(ADDRESS_AT);
  const addressBytes = addressType === HOST_NAME_TYPE ? 1 + hostNameBytes : ADDRESS_BYTES[addressType];
  if (addressBytes === undefined) return undefined;

  const typeAt = ADDRESS_AT + 1 + addressBytes + PORT_FUNDING_AMOUNT_BYTES;
  if (typeAt + 2 > bytes.length) return undefined;

  const lengthAt = typeAt + 2 + bytes.readUInt16BE(typeAt);
  const optionsAt = lengthAt + OPTIONS_LENGTH_BYTES;
  const isWhole = optionsAt <= bytes.length && optionsAt + bytes.readUInt32BE(lengthAt) === bytes.length;
  return isWhole ? optionsAt : undefined;
}
