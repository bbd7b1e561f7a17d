import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { Facts } from '#core/sets/facts.ts';
import { evaluateInvariants, type Reading } from '#core/sets/positions.ts';
import { splice } from '#protocols/canton/splice/splice.ts';
import { behavesLikeAProtocol } from '#test/conformance/behaves-like-a-protocol.ts';
import {
  buildAppFacts,
  buildLedgerFacts,
  buildRows,
  buildSchemaRows,
  formatStoreOffset,
  VALIDATOR_ID,
} from '#test/support/sets/canton-facts.ts';

behavesLikeAProtocol(splice, {
  'validator-app': buildAppFacts(['4', formatStoreOffset(65n)]),
  participant: buildLedgerFacts('66'),
});

const known = (role: string, facts: Facts): Reading => {
  const reading = splice.positions.read(role, facts);
  if (reading.status === 'refused') throw new Error(reading.reason);
  return reading;
};
const judged = (app: Facts, participant: Facts, id = VALIDATOR_ID) =>
  evaluateInvariants({
    laws: splice.laws,
    sameIdentity: splice.sameIdentity,
    readings: [
      {
        component: 'identities',
        role: 'identities',
        reading: { status: 'known', role: 'identities', identity: id, counters: [] },
      },
      { component: 'validator-app', role: 'validator-app', reading: known('validator-app', app) },
      { component: 'participant', role: 'participant', reading: known('participant', participant) },
    ],
  });

describe('a Splice validator’s backup', () => {
  test('a Splice backup fails verification if the app’s dump is even one event ahead of its node’s dump', () => {
    const verdict = judged(buildAppFacts(['4', formatStoreOffset(66n)]), buildLedgerFacts('65'));
    expect(verdict).toMatchObject({ status: 'violated', comparisons: [{ difference: '1' }] });
    const text = 'validator-app (ingested-offset 66) is 1 ahead of participant (ledger-end 65)';
    expect(verdict).toHaveProperty('violations.0', expect.stringContaining(text));
  });

  test('a Splice backup fails verification if its keys belong to another node, and both nodes are named', () => {
    const verdict = judged(
      buildAppFacts(['4', formatStoreOffset(1n)]),
      buildLedgerFacts('1'),
      VALIDATOR_ID.replace('validator', 'other'),
    );
    expect(verdict).toHaveProperty(
      'violations.0',
      expect.stringMatching(/^identities belongs to PAR::other.*PAR::validator/),
    );
  });

  test('a Splice backup verifies only if the app’s data is not further along the ledger than its node’s', async () => {
    const offset = fc.bigInt({ min: 0n, max: 2n ** 63n - 1n });
    const stores = fc.array(fc.tuple(fc.nat(2), offset), { minLength: 1, maxLength: 6 });
    await fc.assert(
      fc.property(stores, stores, offset, (here, there, end) => {
        const newest = Math.max(...[...here, ...there].map(([migration]) => migration));
        const holds = [...here, ...there].every(([migration, value]) => migration < newest || value <= end);
        const facts = (schema: string, given: typeof here) =>
          buildSchemaRows(
            schema,
            ...given.map(([m, o]) => ({ migration_id: `${m}`, last_ingested_offset: formatStoreOffset(o) })),
          );
        const app = {
          ...buildAppFacts(),
          store_last_ingested_offsets: [...facts('app', here), ...facts('splitwell', there)],
        };
        expect(judged(app, buildLedgerFacts(String(end))).status).toBe(holds ? 'proven' : 'violated');
      }),
    );
  });
});

describe('a validator’s app', () => {
  const readWith = (...offsets: readonly (readonly [string, string | null])[]) =>
    splice.positions.read('validator-app', buildAppFacts(...offsets));

  test('a Splice validator’s position in the ledger is reported as unknown if it has no data yet', () => {
    const nothing = { status: 'unknown', reason: expect.stringContaining('has no data yet') };
    expect(readWith()).toMatchObject(nothing);
    expect(readWith(['4', null])).toMatchObject(nothing);
    expect(readWith(['3', formatStoreOffset(9n)], ['4', null])).toMatchObject(nothing);
  });

  test.each(['42', `0x${'0'.repeat(16)}`, formatStoreOffset(10n).toUpperCase(), `${formatStoreOffset(1n)}0`, ''])(
    'a Splice validator’s position in the ledger is unknown if it is stored in the invalid form %j',
    (text) => expect(readWith(['4', text]).status).toBe('unknown'),
  );

  test('a Splice backup refuses the app’s database in place of the Canton node’s, and vice versa', () => {
    expect(splice.positions.read('validator-app', buildLedgerFacts('7'))).toMatchObject({ status: 'refused' });
    expect(splice.positions.read('participant', buildAppFacts(['4', formatStoreOffset(7n)]))).toMatchObject({
      status: 'refused',
    });
  });
});

describe('a validator’s participant', () => {
  test('a Splice backup refuses an empty node database, since a node restored from it would look healthy', () => {
    const reasons = [buildLedgerFacts(null), buildLedgerFacts('7', { lapi_parameters: buildRows() }), {}].map((facts) =>
      splice.positions.read('participant', facts),
    );
    for (const answer of reasons)
      expect(answer).toMatchObject({ status: 'refused', reason: expect.stringContaining('empty') });
  });

  test('a Canton node’s id is read the same whether or not its database stores it with a type prefix', () => {
    expect(splice.positions.read('participant', buildLedgerFacts('7'))).toMatchObject({ identity: VALIDATOR_ID });
    const prefixed = { lapi_parameters: buildRows({ ledger_end: '7', participant_id: VALIDATOR_ID }) };
    expect(splice.positions.read('participant', buildLedgerFacts('7', prefixed))).toMatchObject({
      identity: VALIDATOR_ID,
    });
  });
});
