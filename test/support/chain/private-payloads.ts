import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { RLP } from '@ethereumjs/rlp';
import type { Client } from 'pg';
import { buildToyChain, type ToyBlock, type ToyChain } from './toy-chain.ts';
import type { ToyNode } from './toy-network.ts';

/** The tables in which Tessera stores payloads. */
export const TESSERA_SCHEMA = `
CREATE TABLE encrypted_transaction
  (hash bytea PRIMARY KEY, encoded_payload bytea NOT NULL, payload_codec text NOT NULL, "timestamp" bigint);
CREATE TABLE encrypted_raw_transaction
  (hash bytea PRIMARY KEY, encrypted_key bytea NOT NULL, encrypted_payload bytea NOT NULL, nonce bytea NOT NULL,
   sender bytea NOT NULL, "timestamp" bigint);
`;

/** `count` blocks, each with one private transaction: its data is the hash of a payload and nothing else. */
export async function buildPrivateChain(count: number): Promise<{ chain: ToyChain; payloads: Buffer[] }> {
  const payloads = Array.from({ length: count }, () => randomBytes(64));
  const blocks = payloads.map(
    (hash, n): ToyBlock => ({ transactions: [[n, 0, 21_000, Buffer.alloc(20, 7), 0, hash, 37, n, n]] }),
  );
  return { chain: await buildToyChain(blocks), payloads };
}

/** The hashes of payloads that the blocks of a file name. */
export function listPayloadHashes(file: Uint8Array): string[] {
  const hashes: string[] = [];
  for (let rest: Uint8Array = file; rest.length > 0;) {
    const { data, remainder } = RLP.decode(rest, true);
    const [, transactions] = data as unknown as [unknown, Uint8Array[][]];
    hashes.push(...transactions.map((each) => Buffer.from(each[5] ?? []).toString('hex')));
    rest = remainder;
  }
  return hashes;
}

/** Stores a payload, as Tessera does before it gives out its hash. */
export const storePayload = (tessera: Client, hash: Uint8Array) =>
  tessera.query('INSERT INTO encrypted_transaction VALUES ($1, $2, $3, $4)', [
    hash,
    randomBytes(256),
    'LEGACY',
    Date.now(),
  ]);

export interface PrivateLoad {
  readonly head: number;
  /** Resolves once block `number` is there. */
  until(number: number): Promise<void>;
  stop(): Promise<void>;
}

/**
 * Adds blocks to a node one by one, each after storing its payload. It keeps slowing down, so that it does not run out
 * of blocks on a slow machine.
 */
export function startPrivateLoad(
  tessera: Client,
  { chain, payloads }: Awaited<ReturnType<typeof buildPrivateChain>>,
  node: ToyNode,
): PrivateLoad {
  let head = -1;
  let stopped = false;
  const produceBlocks = async () => {
    for (const [number, hash] of payloads.entries()) {
      if (stopped) return;
      await storePayload(tessera, hash);
      node.chain = { blocks: chain.blocks.slice(0, number + 1), hashes: chain.hashes.slice(0, number + 1) };
      head = number;
      await sleep(2 * 1.01 ** number);
    }
  };
  const ended = produceBlocks();
  ended.catch(() => {});
  return {
    get head() {
      return head;
    },
    async until(number) {
      while (head < number) {
        const over = await Promise.race([ended.then(() => true), sleep(5, false)]);
        if (over && head < number) throw new Error(`the load ended before block ${number}`);
      }
    },
    stop() {
      stopped = true;
      return ended;
    },
  };
}
