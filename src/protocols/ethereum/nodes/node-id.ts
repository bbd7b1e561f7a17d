import { createECDH } from 'node:crypto';
import { type LedgerholdError, readOrElse } from '#core/errors.ts';
import { createKeccak256, toHex } from '../blocks/keccak.ts';
import type { ChainNode } from './chain-node.ts';
import { fetchConsensusHeader } from './consensus-header.ts';

/** Besu tells it by default, unless it runs without P2P; geth and GoQuorum only with their `admin` API. */
export async function fetchNodeId(
  tryCall: (method: string) => Promise<unknown> | undefined,
): Promise<string | undefined> {
  const enode = (await tryCall('net_enode')) ?? Object(await tryCall('admin_nodeInfo')).enode;
  return /^enode:\/\/([0-9a-f]{128})\b/.exec(String(enode))?.[1];
}

/** The ids of those nodes that tell theirs, by name. Rejects if a node fails, unless `showFailure` takes that. */
export async function fetchNodeIds(
  nodes: readonly ChainNode[],
  signal?: AbortSignal,
  showFailure = (failure: LedgerholdError): undefined => {
    throw failure;
  },
): Promise<Map<string, string>> {
  const entries = nodes.map(async (node) => {
    const id = await readOrElse(() => fetchNodeId((method) => node.tryCall?.(method, signal)), showFailure);
    return id === undefined ? [] : [[node.name, id] as const];
  });
  return new Map((await Promise.all(entries)).flat());
}

/** The id that the text of a key file gives; undefined if it is no key. Besu's other curve counts if it gives `expected`. */
export function deriveNodeId(text: string, expected?: string): string | undefined {
  const digits = /^(?:0x)?([0-9a-f]{64})$/i.exec(text.trim())?.[1];
  if (digits === undefined) return undefined;
  const derive = (curve: string) => {
    const pair = createECDH(curve);
    try {
      pair.setPrivateKey(digits, 'hex');
    } catch {
      return undefined;
    }
    return pair.getPublicKey('hex').slice(2);
  };
  const id = derive('secp256k1');
  return expected !== undefined && id !== expected && derive('prime256v1') === expected ? expected : id;
}

/** Resolves to a test of whether an id is a validator's at a block. That gives undefined if the header does not tell. */
export async function fetchValidatorTest(
  node: Pick<ChainNode, 'streamBlocks'>,
  number: number,
  signal?: AbortSignal,
): Promise<(id: string) => boolean | undefined> {
  const { validators } = await fetchConsensusHeader(node, number, signal);
  const keccak = await createKeccak256();
  return (id) =>
    validators.length === 0 ? undefined : validators.includes(toHex(keccak(Buffer.from(id, 'hex')).slice(12)));
}
