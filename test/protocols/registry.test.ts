import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { ledgers } from '#protocols/ledgers.ts';
import { getProtocolOrdering, UnknownProtocol } from '#protocols/orderings.ts';
import { getProtocol, protocols } from '#protocols/registry.ts';
import { getProtocol as stepProtocolNamed } from '#protocols/step-protocols.ts';
import { renderLedgerLists } from '#scripts/list-ledgers.ts';
import { behavesLikeALedger } from '../conformance/behaves-like-a-ledger.ts';

test('every supported ledger protocol can be looked up by its name', () => {
  for (const protocol of protocols) expect(getProtocol(protocol.name)).toBe(protocol);
});

test('the AWS workflow backs up databases in the order that each ledger type requires', () => {
  for (const protocol of protocols) expect(protocol).toMatchObject(getProtocolOrdering(protocol.name));
});

test('the Lambda backup steps support every ledger type except Ethereum chains (npm run generate)', () => {
  for (const [file, text] of Object.entries(renderLedgerLists())) {
    expect(readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')).toBe(text);
  }
  for (const protocol of protocols) expect(stepProtocolNamed(protocol.name)).toBe(protocol);
});

describe.each(ledgers.filter(({ example }) => example !== undefined))(
  'the $name ledger type works with the example config that `init` writes',
  (ledger) => {
    const text = readFileSync(new URL(`../../examples/${ledger.example}/ledgerhold.yaml`, import.meta.url), 'utf8');
    const { nodes } = parse(text) as { nodes: { protocol: string }[] };

    test('in each ledger type’s example config, the first node is of that ledger type', () =>
      expect(nodes[0]?.protocol).toBe(ledger.name));
    if (ledger.keeps === 'sets') behavesLikeALedger(ledger, nodes[0] ?? {});
  },
);

test('a misspelled ledger protocol is refused, and the closest name is suggested', () => {
  expect(() => getProtocol('slice')).toThrow(UnknownProtocol);
  expect(() => getProtocol('slice')).toThrow(expect.objectContaining({ remedy: 'Did you mean "splice"?' }));
});
