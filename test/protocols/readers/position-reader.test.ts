import { describe, expect, test } from '@jest/globals';
import type { Reading } from '#core/sets/positions.ts';
import { createValidatingPositionReader } from '#protocols/readers/position-reader.ts';
import { toyProtocol } from '../../support/sets/toy-sets.ts';

const known: Reading = { status: 'known', role: 'ledger', identity: 'PAR::a::1220', counters: [] };
const ask = async () => ({});

function protocol(answer: ReturnType<typeof toyProtocol.positions.read>) {
  const sameIdentity = [['identities', 'ledger']] as const;
  return { ...toyProtocol, sameIdentity, positions: { queries: [], read: () => answer } };
}
const part = { component: 'main', role: 'ledger' };

describe('createPositionReader', () => {
  test('the check that a database belongs to its node passes if the node’s id is not configured or readable', async () => {
    expect(await createValidatingPositionReader(protocol(known), part, undefined)(ask)).toBe(known);
    const doubt = { status: 'unknown', reason: 'no such table' } as const;
    expect(await createValidatingPositionReader(protocol(doubt), part, 'PAR::b::1220')(ask)).toBe(doubt);
  });

  test('reading a ledger offset fails for an empty database, or one that belongs to another node', async () => {
    const refused = { status: 'refused', reason: 'it is empty' } as const;
    await expect(createValidatingPositionReader(protocol(refused), part, undefined)(ask)).rejects.toMatchObject({
      name: 'WrongDatabase',
      kind: 'violation',
    });
    await expect(createValidatingPositionReader(protocol(known), part, 'PAR::b::1220')(ask)).rejects.toMatchObject({
      name: 'ForeignDatabase',
    });
  });

  test('a Canton app’s ledger position is accepted although its database stores no node id', async () => {
    const app = { component: 'app', role: 'app' };
    expect(await createValidatingPositionReader(protocol(known), app, 'PAR::b::1220')(ask)).toBe(known);
  });
});
