import type { RpcCall, RpcFailure } from '../../io/json-rpc.ts';

export const CLIENTS = ['geth', 'quorum', 'besu'] as const;
export type Client = (typeof CLIENTS)[number];

/** A method of a node that returns blocks. */
export interface BlockWay {
  readonly name: 'debug_getRawBlock' | 'debug_getBlockRlp' | 'eth_getBlockByNumber';
  readonly call: (number: number) => RpcCall;
  /** `bytes`: hexadecimal. `json`: the bytes are built from JSON. */
  readonly gives: 'bytes' | 'json';
}

export const hexNumber = (number: number): string => `0x${number.toString(16)}`;

const RAW: BlockWay = {
  ...{ name: 'debug_getRawBlock', gives: 'bytes' },
  call: (number) => ({ method: 'debug_getRawBlock', params: [hexNumber(number)] }),
};
/** Takes a JSON number and answers without `0x`: go-ethereum before 1.11, and GoQuorum, which is a fork of it. */
const RLP: BlockWay = {
  ...{ name: 'debug_getBlockRlp', gives: 'bytes' },
  call: (number) => ({ method: 'debug_getBlockRlp', params: [number] }),
};
const JSON_BLOCK: BlockWay = {
  ...{ name: 'eth_getBlockByNumber', gives: 'json' },
  call: (number) => ({ method: 'eth_getBlockByNumber', params: [hexNumber(number), true] }),
};

/** In the order of trying. */
const WAYS: Readonly<Record<Client, readonly [BlockWay, ...BlockWay[]]>> = {
  geth: [RAW, RLP, JSON_BLOCK],
  quorum: [RLP, RAW, JSON_BLOCK],
  besu: [RAW, RLP, JSON_BLOCK],
};

/** The node's own answer (`told`) counts more than the config. */
export const waysOf = (told: Client | undefined, configured: Client): readonly [BlockWay, ...BlockWay[]] =>
  WAYS[told ?? configured];

/** The client in a `web3_clientVersion` answer. Undefined if it is unknown. */
export function clientOf(version: string): Client | undefined {
  if (/quorum/i.test(version)) return 'quorum';
  if (/^besu\//i.test(version)) return 'besu';
  return /^geth\//i.test(version) ? 'geth' : undefined;
}

/** -32601 from the specification; -32604 from Besu, for an API that is off; -32004 from EIP-1474. */
const NO_METHOD = new Set([-32601, -32604, -32004]);
/** Clients also give this code if their method of the same name has other arguments. */
const BAD_ARGUMENT = -32602;

/** Whether an error means that the node has no such method, or not for us. */
export const isNoMethod = ({ code, message }: RpcFailure): boolean =>
  NO_METHOD.has(code) ||
  code === BAD_ARGUMENT ||
  /\bmethod\b.*\bnot (?:\w+ )?(?:found|allowed|supported|available|exist|whitelisted|enabled)/i.test(message);

/** Whether an error means that the block is missing. For that, geth up to 1.13 says "method handler crashed". */
export const isNotThere = ({ code, message }: RpcFailure): boolean =>
  code === -39001 ||
  (/not found|unknown block|method handler crashed/i.test(message) && !isNoMethod({ code, message }));

/** EIP-4444. */
export const isPruned = ({ code, message }: RpcFailure): boolean =>
  code === 4444 || /pruned history|history (?:has been |is )?pruned/i.test(message);

/** Whether the whole answer is too large, and not a single block. */
export const isTooLarge = ({ code, message }: RpcFailure): boolean => code === -32003 && /too large/i.test(message);

/** Whether there were too many calls: EIP-1474 "limit exceeded", or similar errors from proxies. */
export const isBusy = ({ code, message }: RpcFailure): boolean =>
  code === -32005 || code === 429 || /too many requests|\brate.?limit|requests? limit/i.test(message);

/** Whether an error means that this chain or client has no finalized blocks. */
export const isNoFinality = (error: RpcFailure): boolean =>
  error.code === BAD_ARGUMENT ||
  isNotThere(error) ||
  (error.code === -32000 && /finalized|tag|invalid|unsupported/i.test(error.message));
