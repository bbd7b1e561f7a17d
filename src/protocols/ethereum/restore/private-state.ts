import { blockCutter } from '../blocks/cutter.ts';
import { newLayout, readLayout } from '../blocks/layout.ts';
import { isList, listItems, payloadAt } from '../blocks/rlp.ts';
import type { Client } from '../clients.ts';

/** Whether a client reaches its Tessera. `ignored`: the operator has said that it must not. */
export type TesseraLink = 'connected' | 'ignored' | 'unset';

export function readTesseraLink(
  client: Client,
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): TesseraLink {
  if (client === 'besu') {
    const isEnabled = args.some((arg) => /^--privacy-enabled(?:=true)?$/.test(arg));
    return isEnabled || environment['BESU_PRIVACY_ENABLED'] === 'true' ? 'connected' : 'unset';
  }
  if (args.some((arg) => /^--ptm\.(?:socket|url)(?:=|$)/.test(arg))) return 'connected';
  const named = environment['PRIVATE_CONFIG'] ?? '';
  if (named === '') return 'unset';
  return named.toLowerCase() === 'ignore' ? 'ignored' : 'connected';
}

/** Reads a stream of blocks and notes its private transactions. */
export interface PrivateScanner {
  /** Throws `ChainFileDamaged` or `RlpInvalid`. */
  push(bytes: Uint8Array): void;
  /** The first block that has one. */
  firstBlock(): number | undefined;
  /** The hashes by which Tessera knows the payloads of the first `MAX_HASHES`. */
  hashes(): readonly string[];
}

/** 130 characters each: about 7 MB. */
const MAX_HASHES = 50_000;

/** The last byte of the precompiled contracts that take privacy marker transactions. */
const MARKERS: Readonly<Record<Client, readonly number[]>> = { geth: [], quorum: [0x7a], besu: [0x7a, 0x7d, 0x7e] };

/** GoQuorum marks a private transaction by the `v` of its signature. */
const PRIVATE_V = [37, 38];

/** Positions in a transaction without a type. Private ones have none. */
const TRANSACTION = { to: 3, data: 5, v: 6, fields: 9 } as const;

export function scanPrivateTransactions(client: Client): PrivateScanner {
  const layout = newLayout();
  const starts: number[] = [];
  const fields: number[] = [];
  const hashes: string[] = [];
  let firstBlock: number | undefined;

  function scanTransaction(bytes: Uint8Array, at: number, end: number): void {
    if (!isList(bytes, at) || listItems(bytes, at, end, fields) !== TRANSACTION.fields) return;
    const read = (field: number) => bytes.subarray(payloadAt(bytes, fields[field] ?? end), fields[field + 1]);
    const v = read(TRANSACTION.v);
    const to = read(TRANSACTION.to);
    const isMarked = client === 'quorum' && v.length === 1 && PRIVATE_V.includes(v[0] ?? 0);
    const isMarker = to.findIndex((byte) => byte !== 0) === 19 && MARKERS[client].includes(to[19] ?? 0);
    const data = read(TRANSACTION.data);
    if ((!isMarked && !isMarker) || data.length === 0) return;
    firstBlock ??= layout.number;
    if (hashes.length < MAX_HASHES) hashes.push(`0x${Buffer.from(data.subarray(0, 64)).toString('hex')}`);
  }

  const cutter = blockCutter((bytes, at, end) => {
    readLayout(bytes, at, end, layout);
    const count = listItems(bytes, layout.items[1] ?? end, end, starts);
    for (let n = 0; n < count; n++) scanTransaction(bytes, starts[n] ?? end, starts[n + 1] ?? end);
  });
  return { push: client === 'geth' ? () => {} : cutter.push, firstBlock: () => firstBlock, hashes: () => hashes };
}
