import { defineError } from '#core/errors.ts';
import type { RpcFailure } from '#io/http/json-rpc.ts';

/** The node returns a block only as JSON, and the bytes made from it do not match its hash. */
export const BlockNotRebuilt = defineError('BlockNotRebuilt', 'unknown', (why: string, options?: ErrorOptions) => [
  `a block cannot be rebuilt from its JSON: ${why}`,
  'Let the node return raw blocks: enable its DEBUG API for this machine (debug_getRawBlock or debug_getBlockRlp).',
  options,
]);

/** The node answers with an error that has no special meaning here. */
export const NodeRefused = defineError(
  'NodeRefused',
  'external',
  (node: string, method: string, { code, message }: RpcFailure) => [
    `${node} answers ${method} with error ${code}: ${message}`,
    'Read the node’s log, then run again.',
  ],
);

/** An answer does not have the form that its method defines. */
export const AnswerUnreadable = defineError(
  'AnswerUnreadable',
  'violation',
  (node: string, method: string, what: string, options?: ErrorOptions) => [
    `${node} answers ${method} with ${what}`,
    'Find out which proxy is between this machine and the node. Check the node itself with another client.',
    options,
  ],
);

export const OtherBlock = defineError('OtherBlock', 'violation', (node: string, requested: number, got: number) => [
  `${node} returns block ${got} instead of block ${requested}`,
  'Find out which proxy is between this machine and the node. It may mix up answers or lead to another node.',
]);

export const HistoryPruned = defineError('HistoryPruned', 'usage', (node: string, number: number) => [
  `${node} has deleted block ${number}: it does not keep such old blocks`,
  'Use a monitor that keeps every block since the last file.',
]);

export const BlockMissing = defineError('BlockMissing', 'external', (node: string, number: number, head: number) => [
  `${node} does not return block ${number}, although its newest block is ${head}`,
  'Check the node: it may still be syncing, or blocks may be missing in its database.',
]);

/** The node lost blocks since the last file or during this run. */
export const NodeWentBackwards = defineError(
  'NodeWentBackwards',
  'external',
  (node: string, number: number, head: number) => [
    `${node} no longer has block ${number}: its newest block is ${head}`,
    'Run `ledgerhold doctor`: it shows whether only this node is behind, or the validators have lost blocks too.',
  ],
);
