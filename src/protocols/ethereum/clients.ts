import type { RpcCall, RpcFailure } from '#io/http/json-rpc.ts';

export const CLIENTS = ['geth', 'quorum', 'besu'] as const;
export type Client = (typeof CLIENTS)[number];

/** A JSON-RPC method that returns blocks. */
export interface BlockMethod {
  readonly name: 'debug_getRawBlock' | 'debug_getBlockRlp' | 'eth_getBlockByNumber';
  readonly call: (number: number) => RpcCall;
  /** `bytes`: the method returns hex-encoded RLP. `json`: the RLP must be rebuilt from its JSON. */
  readonly gives: 'bytes' | 'json';
}

export const toHexQuantity = (number: number): string => `0x${number.toString(16)}`;

const RAW: BlockMethod = {
  name: 'debug_getRawBlock',
  gives: 'bytes',
  call: (number) => ({ method: 'debug_getRawBlock', params: [toHexQuantity(number)] }),
};
/** Takes a JSON number and answers without `0x`: go-ethereum before 1.11, and GoQuorum, which is a fork of it. */
const RLP: BlockMethod = {
  name: 'debug_getBlockRlp',
  gives: 'bytes',
  call: (number) => ({ method: 'debug_getBlockRlp', params: [number] }),
};
const JSON_BLOCK: BlockMethod = {
  name: 'eth_getBlockByNumber',
  gives: 'json',
  call: (number) => ({ method: 'eth_getBlockByNumber', params: [toHexQuantity(number), true] }),
};

/** Each client's methods, in the order in which they are tried. */
export const BLOCK_METHODS: Readonly<Record<Client, readonly [BlockMethod, ...BlockMethod[]]>> = {
  geth: [RAW, RLP, JSON_BLOCK],
  quorum: [RLP, RAW, JSON_BLOCK],
  besu: [RAW, RLP, JSON_BLOCK],
};

/** The client in a `web3_clientVersion` answer. Undefined if it is unknown. */
export function detectClientFromVersionText(version: string): Client | undefined {
  if (/quorum/i.test(version)) return 'quorum';
  if (/^besu\//i.test(version)) return 'besu';
  return /^geth\//i.test(version) ? 'geth' : undefined;
}

/** The number in a `web3_clientVersion` answer. GoQuorum names its own after that of geth. */
export const parseClientVersion = (text: string): string | undefined =>
  /.*(?:\/|quorum-)v(\d+\.\d+\.\d+)/.exec(text.slice(0, 300))?.[1];

/** -32601 from the specification; -32604 from Besu, for an API that is off; -32004 from EIP-1474. */
const NO_METHOD = new Set([-32601, -32604, -32004]);
/** JSON-RPC "invalid params". Clients return this code if they have the method, but with different arguments. */
const BAD_ARGUMENT = -32602;

/** Whether an error means that the node has no such method, or does not allow this caller to use it. */
export const isMethodUnavailable = ({ code, message }: RpcFailure): boolean =>
  NO_METHOD.has(code) ||
  code === BAD_ARGUMENT ||
  /\bmethod\b.*\bnot (?:\w+ )?(?:found|allowed|supported|available|exist|whitelisted|enabled)/i.test(message);

/** Whether an error means that the block is missing. For that, geth up to 1.13 says "method handler crashed". */
export const isBlockNotFound = ({ code, message }: RpcFailure): boolean =>
  code === -39001 ||
  (/not found|unknown block|method handler crashed/i.test(message) && !isMethodUnavailable({ code, message }));

/** Whether an error means that the node has pruned the block's history (EIP-4444). */
export const isPruned = ({ code, message }: RpcFailure): boolean =>
  code === 4444 || /pruned history|history (?:has been |is )?pruned/i.test(message);

/** Whether an error means that the batch response as a whole is too large, rather than a single block. */
export const isResponseTooLarge = ({ code, message }: RpcFailure): boolean =>
  code === -32003 && /too large/i.test(message);

/** Whether there were too many calls: EIP-1474 "limit exceeded", or similar errors from proxies. */
export const isRateLimited = (error: RpcFailure): boolean =>
  error.code === -32005 || /requests? limit/i.test(error.message) || namesRateLimit(error);

/** Stricter, for the error of a whole batch: there, "limit exceeded" may mean that the batch is too large. */
export const namesRateLimit = ({ code, message }: RpcFailure): boolean =>
  code === 429 || (/too many requests|\brate.?limit|request rate/i.test(message) && !/batch/i.test(message));

/** Whether an error means that this chain or client has no finalized blocks. */
export const isFinalityUnsupported = (error: RpcFailure): boolean =>
  error.code === BAD_ARGUMENT ||
  isBlockNotFound(error) ||
  (error.code === -32000 && /finalized|tag|invalid|unsupported/i.test(error.message));

/** Whether an error means that the node has a block without its state. */
export const isStateMissing = ({ message }: RpcFailure): boolean =>
  /missing trie node|\bstate\b.*\b(?:not available|unavailable|not found)|\b(?:no|missing)\b.*\bstate\b/i.test(message);
