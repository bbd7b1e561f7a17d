import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import * as limits from '#core/parsing/input-limits.ts';
import { MAX_WINDOW_BYTES } from '#io/compression/zstd-frames.ts';
import { MAX_BLOCK_BYTES } from '#protocols/ethereum/blocks/splitter.ts';
import { MAX_ERA_BLOCKS } from '#protocols/ethereum/files/accumulator.ts';
import { MAX_BLOCK_RESPONSE_BYTES } from '#protocols/ethereum/nodes/chain-http.ts';
import { RPC_BODY_BYTES } from '#protocols/ethereum/nodes/chain-node.ts';

const CONSTANTS = {
  ...limits,
  MAX_WINDOW_BYTES,
  MAX_BLOCK_BYTES,
  MAX_ERA_BLOCKS,
  RPC_BODY_BYTES,
  MAX_BLOCK_RESPONSE_BYTES,
};

/** How each constant's row begins. The type demands a row for every new limit. */
const ROWS: Record<keyof typeof CONSTANTS, string> = {
  MAX_CONFIG_BYTES: 'config: file',
  MAX_CONFIG_VALUES: 'config: keys and values, as written',
  MAX_EXPANDED_CONFIG_VALUES: 'config: keys and values, with aliases',
  MAX_CONFIG_DEPTH: 'config: levels',
  MAX_JSON_FILE_BYTES: 'genesis',
  MAX_JSON_DEPTH: 'any JSON',
  MAX_SIGNING_KEY_BYTES: 'private signing key',
  MAX_TEXT_FILE_BYTES: 'public keys',
  MAX_VAULT_DOCUMENT_BYTES: 'document in a vault',
  RPC_BODY_BYTES: 'answer of an Ethereum node',
  MAX_BLOCK_RESPONSE_BYTES: 'answer with a single block',
  MAX_NODE_RESPONSE_BYTES: 'answer of MultiChain',
  MAX_HTTP_RESPONSE_BYTES: 'other answers',
  MAX_DUMP_STATEMENT_BYTES: 'dump: one statement',
  MAX_DUMP_STATEMENT_LINES: 'SQL dump: lines',
  MAX_BLOCK_BYTES: 'block',
  MAX_BLOCK_LIST_ITEMS: 'block: transactions',
  MAX_BLOCK_SEALS: 'block: seals',
  MAX_ERA_BLOCKS: 'era file: blocks',
  MAX_ERA_RECORD_BYTES: 'era file: one record',
  MAX_DAMAGED_TAR_FILES: 'tar file',
  MAX_WINDOW_BYTES: 'zstd window',
};

const UNITS: Record<string, number> = { '': 1, KiB: 2 ** 10, MiB: 2 ** 20 };

test('docs/limits.md states every input limit with its value, and no other', () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/limits.md'), 'utf8');
  const section = page.split('\n## ').find((each) => each.startsWith('Input limits')) ?? '';
  const stated = [...section.matchAll(/^\| (.+?) \| ([\d,]+) ?(\w*) \|/gm)].map(([, input, count = '', unit = '']) => [
    input,
    Number(count.replaceAll(',', '')) * (UNITS[unit] ?? Number.NaN),
  ]);
  const expected = Object.entries(ROWS).map(([name, start]) => [
    expect.stringMatching(`^${start}`),
    CONSTANTS[name as keyof typeof CONSTANTS],
  ]);
  expect(stated).toEqual(expected);
});
