import type { WalletKey } from './codec.ts';

/** A wallet in the form of MultiChain 2: records with the keys, `reserve` ones too, and a record that was deleted. */
export function buildWalletDat(keys: readonly WalletKey[], reserve: readonly WalletKey[] = []): Buffer {
  const secret = Buffer.alloc(300, 'DER');
  const records = [
    encodeRecord('walletdbversion', Buffer.alloc(0), Buffer.of(3, 0, 0, 0)),
    ...[...keys, ...reserve].map(({ publicKey }) => encodeRecord('key', prefixLength(publicKey), secret)),
    ...keys.map(({ publicKey }) => encodeRecord('pool', Buffer.alloc(8), encodePoolValue(publicKey), DELETED)),
    ...reserve.map(({ publicKey }, n) => encodeRecord('pool', Buffer.alloc(8, n), encodePoolValue(publicKey))),
  ];
  const size = Buffer.alloc(4);
  const encodeFile = () => Buffer.concat([encodeRecord('walletdbsize', Buffer.alloc(0), size), ...records]);
  size.writeUInt32LE(encodeFile().length);
  return encodeFile();
}

const DELETED = 0x10000;

const encodePoolValue = (publicKey: string): Buffer => Buffer.concat([Buffer.alloc(12), prefixLength(publicKey)]);

function prefixLength(hex: string): Buffer {
  const bytes = Buffer.from(hex, 'hex');
  return Buffer.concat([Buffer.of(bytes.length), bytes]);
}

function encodeRecord(kind: string, rest: Buffer, value: Buffer, flags = 0): Buffer {
  const key = Buffer.concat([prefixLength(Buffer.from(kind).toString('hex')), rest]);
  const isLong = value.length > 255;
  const head = Buffer.alloc(isLong ? 7 : 6);
  head.writeUInt32LE(flags | (isLong ? 0x400 : 0));
  head[4] = key.length;
  head.writeUIntLE(value.length, 5, isLong ? 2 : 1);
  return Buffer.concat([head, key, value]);
}
