const toHex = (value: number, bytes: number): string => value.toString(16).padStart(2 * bytes, '0');

export const CHANNEL_ID = 'c1'.repeat(32);

/** Up to the address. */
const START = `${toHex(1, 8)}${CHANNEL_ID}02${'ab'.repeat(32)}`;
const IPV4 = '017f000001';

export interface ChannelRecord {
  /** The index of the funding output. */
  readonly funding: number;
  /** Undefined for a record without optional fields. */
  readonly revocations: number | undefined;
}

/** A record of `staticbackup`, laid out as by Core Lightning 26.06.6. `secrets` is the number of revocation secrets. */
export function writeChannelRecord({ funding, revocations }: ChannelRecord, secrets = 0, address = IPV4): string {
  const fixed = `${START}${address}2607${'f0'.repeat(32)}${toHex(funding, 4)}${toHex(1_000_000, 8)}0003401000`;
  if (revocations === undefined) return `${fixed}00000000`;

  const chain = `${toHex(2 ** 48 - revocations, 8)}${toHex(secrets, 4)}${'5e'.repeat(40 * secrets)}`;
  const length = chain.length / 2;
  const options = `01${length < 0xfd ? toHex(length, 1) : `fd${toHex(length, 2)}`}${chain}050101`;
  return `${fixed}${toHex(options.length / 2, 4)}${options}`;
}

/** For records with the default address and no secrets. */
export function readChannelRecord(record: string): ChannelRecord {
  const [, funding = '', index] = /(?:f0){32}(.{8}).{16}0003401000.{8}(?:010c(.{16}))?/.exec(record) ?? [];
  return {
    funding: Number.parseInt(funding, 16),
    revocations: index === undefined ? undefined : 2 ** 48 - Number.parseInt(index, 16),
  };
}
