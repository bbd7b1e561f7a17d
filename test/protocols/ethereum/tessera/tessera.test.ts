import { describe, expect, test } from '@jest/globals';
import { tessera } from '#protocols/ethereum/tessera/tessera.ts';
import { behavesLikeAProtocol } from '#test/conformance/behaves-like-a-protocol.ts';
import { buildLedgerFacts, buildRows } from '#test/support/sets/canton-facts.ts';

const sound = {
  encrypted_transaction: buildRows({ timestamp: '1795475400000' }),
  encrypted_raw_transaction: buildRows({ timestamp: null }),
};
const read = (facts: object) => tessera.positions.read('tessera', { ...sound, ...facts });

behavesLikeAProtocol(tessera, { tessera: sound });

describe('a database that the config calls Tessera’s', () => {
  test('a database configured as a private transaction store (Tessera) is refused if it has no such tables', () => {
    const none = { ...buildLedgerFacts('12'), encrypted_transaction: [], encrypted_raw_transaction: [] };
    expect(read(none)).toMatchObject({
      status: 'refused',
      reason: expect.stringContaining('the database has no table of'),
    });
  });

  test('an empty private transaction (Tessera) database is unverified, since it may be the wrong one', () => {
    for (const answer of [buildRows(), buildRows({ timestamp: null })]) {
      expect(read({ encrypted_transaction: answer })).toMatchObject({
        status: 'unknown',
        reason: expect.stringContaining('no payload'),
      });
    }
  });
});
