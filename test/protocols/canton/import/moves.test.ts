import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { createRecordEncoder } from '#protocols/canton/export/import-record.ts';
import { readParticipant } from '#protocols/canton/export/read-participant.ts';
import { applySignatures, formatHashes, type Move, planMoves } from '#protocols/canton/import/moves.ts';
import { readPresentTopology } from '#protocols/canton/import/present-topology.ts';
import { readImportRecords } from '#protocols/canton/import/records.ts';
import { parseSignatures } from '#protocols/canton/import/signatures.ts';
import { testTextWithDamage, testWithDamage } from '#test/support/damage.ts';
import { CURVES, createOwnerKey, type OwnerKey } from '#test/support/sets/owner-keys.ts';
import { getStore, ONE, PACKAGE, ParticipantLedger, TWO, toId, UID } from '#test/support/sets/participant-ledger.ts';

const NOW = new Date('2026-12-30T12:00:00Z');
const HEIR = toId('heir');
const SHOP = toId('shop', 'shop');
const KEY = createOwnerKey();
const ALICE = `alice::${KEY.fingerprint}`;

async function* toSql(ledger: ParticipantLedger): AsyncGenerator<Buffer> {
  yield Buffer.from(ledger.toSql());
}

type Change = (ledger: ParticipantLedger) => unknown;

/** `before` is the history that both participants have seen. */
async function plan(before: Change, since: Change = () => {}): Promise<Move[]> {
  const old = new ParticipantLedger(NOW);
  const heir = new ParticipantLedger(NOW, HEIR).host(SHOP);
  for (const ledger of [old, heir]) before(ledger);
  since(heir);
  old.commit();

  const { contents } = await readParticipant(() => toSql(old), {});
  const parties = contents.parties.map(({ party }) => party);
  return planMoves(contents, await readPresentTopology(async () => toSql(heir), contents.participant, parties));
}

const hostAlice = (ledger: ParticipantLedger, serial = 3, hosts = [UID]) =>
  ledger.host(ALICE, { hosts, serial, keys: [KEY.encoded] });
const getHash = (moves: readonly Move[]): string => /"hash":"(\w+)"/.exec(formatHashes(moves))?.[1] ?? '';

function signWith(moves: readonly Move[], keys: readonly OwnerKey[], hash = getHash(moves)) {
  const lines = keys.map((key) => JSON.stringify({ party: moves[0]?.party, signature: key.sign(hash) }));
  const result = applySignatures(moves, parseSignatures('file', lines.join('\n')));
  return { state: result.moves[0]?.state, wrong: result.wrong.length };
}

describe('a party’s move', () => {
  test.each<[string, [serial: number, hosts: string[]][], object]>([
    ['nothing has changed', [], { state: 'unsigned', hosting: { serial: 4 } }],
    ['Splice has unhosted it', [[4, []]], { state: 'unsigned', hosting: { serial: 5 } }],
    ['it has moved', [[4, [HEIR]]], { state: 'hosted' }],
    ['another participant hosts it', [[4, [SHOP]]], { reason: 'hosted-since' }],
    [
      'another participant has hosted it for a while',
      [
        [4, [SHOP]],
        [5, []],
      ],
      { reason: 'hosted-since' },
    ],
    [
      'the new participant has hosted it for a while',
      [
        [4, [HEIR]],
        [5, []],
      ],
      { reason: 'hosted-since' },
    ],
    [
      'it has moved after another participant hosted it',
      [
        [4, [SHOP]],
        [5, [HEIR]],
      ],
      { reason: 'hosted-since' },
    ],
    ['a change is missing', [[5, []]], { reason: 'unknown-hosting' }],
    ['another participant hosted it before the export', [[2, [SHOP]]], { state: 'unsigned' }],
  ])('if %s', async (_, changes, expected) => {
    const moves = await plan(hostAlice, (heir) => changes.map(([serial, hosts]) => hostAlice(heir, serial, hosts)));
    expect(moves).toMatchObject([expected]);
  });

  test.each<[string, Change, Change, string]>([
    ['that has a second host', (each) => hostAlice(each, 3, [UID, SHOP]), () => {}, 'other-hosts'],
    [
      'that the synchronizer does not know',
      hostAlice,
      ({ rows }) => rows.common_topology_transactions.pop(),
      'unknown-hosting',
    ],
    [
      'whose hosting was removed',
      hostAlice,
      (heir) => heir.host(ALICE, { hosts: [UID], serial: 4, isRemoval: true }),
      'unknown-hosting',
    ],
    [
      'on a synchronizer that the new participant has not joined',
      (each) => each.host(ALICE, { hosts: [UID], store: getStore(TWO) }),
      ({ rows }) => rows.common_topology_transactions.pop(),
      'not-connected',
    ],
    ['that is the old participant’s own', (each) => each.create({ signatories: [UID] }), () => {}, 'admin-party'],
  ])('a party %s is left out', async (_, before, since, reason) => {
    expect((await plan(before, since))[0]).toMatchObject({ state: 'left-out', reason });
  });

  test('each synchronizer’s changes count from the serial that the export has there', async () => {
    const store = getStore(TWO);
    const moves = await plan(
      (each) => hostAlice(each, 9).host(ALICE, { hosts: [UID], store }),
      (heir) => heir.host(ALICE, { hosts: [SHOP], serial: 4, store }),
    );
    expect(moves).toMatchObject([{ state: 'unsigned' }, { synchronizer: TWO, reason: 'hosted-since' }]);
  });

  test('a synchronizer of protocol 36 gets the older format', async () => {
    const moves = await plan(hostAlice, ({ rows }) =>
      rows.common_static_strings.push([getStore(ONE), `${ONE}::36-7`, 3]),
    );
    expect(moves).toMatchObject([{ hosting: { format: 30 } }]);
  });
});

describe('signatures', () => {
  test.each(CURVES)('a key of %s signs only its own hash', async (curve) => {
    const key = createOwnerKey(curve);
    const moves = await plan((each) => each.host(`p::${key.fingerprint}`, { hosts: [UID], keys: [key.encoded] }));

    expect(signWith(moves, [key])).toEqual({ state: 'signed', wrong: 0 });
    expect(signWith(moves, [createOwnerKey(curve)])).toEqual({ state: 'unsigned', wrong: 1 });
    expect(signWith(moves, [key], getHash(await plan(hostAlice)))).toEqual({ state: 'unsigned', wrong: 1 });
  });

  const other = createOwnerKey();
  test.each<[string, Change, string]>([
    [
      'a key for transactions',
      (heir) => heir.host(ALICE, { hosts: [], serial: 4, keys: [KEY.encoded, other.encoded] }),
      'unsigned',
    ],
    ['a delegate', (heir) => heir.delegate(KEY.fingerprint, other.encoded), 'signed'],
    ['a delegate for hosting', (heir) => heir.delegate(KEY.fingerprint, other.encoded, [4, 9]), 'signed'],
    ['a delegate for other mappings', (heir) => heir.delegate(KEY.fingerprint, other.encoded, [4]), 'unsigned'],
    [
      'a former delegate',
      (heir) => heir.delegate(KEY.fingerprint, other.encoded, undefined, { validUntil: 2 }),
      'unsigned',
    ],
  ])('the signature of %s counts only if it may change the hosting', async (_, since, state) => {
    expect(signWith(await plan(hostAlice, since), [other]).state).toBe(state);
  });

  test('a decentralized party needs as many different owners as its threshold', async () => {
    const keys = [KEY, other, createOwnerKey()];
    const namespace = `1220${'d'.repeat(64)}`;
    const moves = await plan((each) => {
      for (const { fingerprint, encoded } of keys) each.delegate(fingerprint, encoded);
      each.decentralize(
        namespace,
        2,
        keys.map(({ fingerprint }) => fingerprint),
      );
      each.host(`board::${namespace}`, { hosts: [UID] });
    });

    expect(signWith(moves, [KEY, KEY])).toEqual({ state: 'unsigned', wrong: 0 });
    expect(signWith(moves, [KEY, other])).toEqual({ state: 'signed', wrong: 0 });
  });

  test('that of an unknown party is named, and that of a party that has moved is not', async () => {
    const moves = await plan(hostAlice, (heir) => hostAlice(heir, 4, [HEIR]));
    const lines = [ALICE, SHOP].map((party) => JSON.stringify({ party, signature: '00' }));

    expect(applySignatures(moves, parseSignatures('file', lines.join('\n'))).wrong).toEqual([
      { party: SHOP, where: 'file, line 2', reason: 'unknown-party' },
    ]);
  });

  test('any signature is read from hexadecimal digits and from base64, with any line ends', async () => {
    const forms = fc.constantFrom<(bytes: Buffer) => string>(
      (bytes) => bytes.toString('hex'),
      (bytes) => `0x${bytes.toString('hex').toUpperCase()}`,
      (bytes) => bytes.toString('base64'),
    );
    const bytes = fc.uint8Array({ minLength: 64, maxLength: 64 }).map((each) => Buffer.from(each));
    const property = fc.property(bytes, forms, fc.constantFrom('\n', '\r\n', '\r'), (signature, format, end) => {
      const lines = ['', JSON.stringify({ party: ALICE, signature: format(signature) }), '{"party":"silent"}', ''];
      expect(parseSignatures('file', lines.join(end))).toEqual([
        { party: ALICE, bytes: signature, where: 'file, line 2' },
      ]);
    });
    await fc.assert(property);
  });

  test('an empty file is refused, and a line that is no JSON is named', () => {
    expect(() => parseSignatures('file', '\n')).toThrow(/it is empty/);
    expect(() => parseSignatures('file', `\n${ALICE},00`)).toThrow(/file cannot be read: line 2/);
  });

  testTextWithDamage('signatures', `{"party":"${ALICE}","signature":"00ff"}\n`, (text) =>
    parseSignatures('file', text),
  );
});

describe('a file of contracts', () => {
  const ledger = new ParticipantLedger(NOW);
  const contracts = [0, 200, 20_000].map((size) =>
    ledger.create({ signatories: [ALICE], argument: Buffer.alloc(size) }),
  );
  const encode = createRecordEncoder({ synchronizer: ONE, representativePackage: PACKAGE, reassignmentCounter: 0 });
  const records = contracts.map(({ id, blob }) => Buffer.from(encode(id, blob)));

  test('gives its records, however it is split', async () => {
    const whole = Buffer.concat(records);
    const property = fc.asyncProperty(fc.integer({ min: 50, max: 2000 }), async (size) => {
      const chunks = Array.from({ length: Math.ceil(whole.length / size) }, (_, at) =>
        whole.subarray(at * size, (at + 1) * size),
      );
      const found = await Array.fromAsync(readImportRecords(chunks));
      expect(found.map(({ contract }) => contract.id)).toEqual(contracts.map(({ id }) => id));
      expect(Buffer.concat(found.map(({ bytes }) => bytes)).equals(whole)).toBe(true);
    });
    await fc.assert(property, { numRuns: 30 });
  });

  testWithDamage(
    'it',
    () => Buffer.concat(records.slice(0, 2)),
    (bytes) => Array.fromAsync(readImportRecords([bytes])),
  );
});
