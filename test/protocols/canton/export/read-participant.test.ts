import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { readParticipant } from '#protocols/canton/export/read-participant.ts';
import type { SelectionOptions } from '#protocols/canton/export/selection.ts';
import { testWithDamage } from '#test/support/damage.ts';
import {
  type Created,
  getStore,
  ONE,
  PACKAGE,
  ParticipantLedger,
  parseImportRecords,
  SUCCESSOR_STORE,
  TEMPLATE,
  TWO,
  toId,
  UID,
} from '#test/support/sets/participant-ledger.ts';

const ALICE = toId('alice');
const BOB = toId('bob');
const STRANGER = toId('stranger', 'shop');
const SHOP = toId('shop', 'shop');

const createLedger = (): ParticipantLedger =>
  new ParticipantLedger(new Date('2026-12-30T12:00:00Z')).host(ALICE).host(BOB);

async function read(sql: string | Buffer, options: SelectionOptions = {}, chunkBytes = 4096) {
  const bytes = Buffer.from(sql);
  // As a file's reader does, it reuses one buffer.
  async function* readChunks(): AsyncGenerator<Uint8Array> {
    const buffer = Buffer.alloc(chunkBytes);
    for (let at = 0; at < bytes.length; at += chunkBytes) yield buffer.subarray(0, bytes.copy(buffer, 0, at));
  }
  const records: Buffer[] = [];
  const outdated: string[] = [];
  const result = await readParticipant(readChunks, options, {
    addContract: (_, record) => records.push(Buffer.from(record)),
    addPossiblyOutdated: (_, { id }) => outdated.push(id),
    addDar: () => {},
  });
  const exported = parseImportRecords(Buffer.concat(records));
  return { ...result, exported, ids: exported.map(({ id }) => id), outdated };
}

function readCommitted(ledger: ParticipantLedger, options?: SelectionOptions) {
  ledger.commit();
  return read(ledger.toSql(), options);
}

const listIds = (...contracts: readonly Created[]): string[] => contracts.map(({ id }) => id).sort();

describe('the contracts of an export', () => {
  test('are the active ones after any history, however the dump is split and its rows are ordered', async () => {
    const steps = fc.array(fc.tuple(fc.constantFrom('create', 'archive', 'move'), fc.nat()), { maxLength: 30 });
    const property = fc.asyncProperty(
      steps,
      fc.integer({ min: 1, max: 700 }),
      fc.boolean(),
      async (history, chunkBytes, isReversed) => {
        const ledger = createLedger();
        const active: (Created & { counter: number })[] = [];
        for (const [act, pick] of history) {
          const [old] = act === 'create' ? [] : active.splice(pick % Math.max(1, active.length), 1);
          if (old === undefined) active.push({ ...ledger.create({ signatories: [ALICE] }), counter: 0 });
          else ledger.archive(old);
          if (old === undefined || act !== 'move') continue;

          const counter = old.counter + 100;
          active.push({ ...ledger.assign(old, old.synchronizer === ONE ? TWO : ONE, counter), counter });
        }
        ledger.commit();
        if (isReversed) for (const rows of Object.values(ledger.rows)) rows.reverse();

        const { exported, contents } = await read(ledger.toSql(), {}, chunkBytes);
        const expected = active.map(({ id, blob, synchronizer, counter }) => {
          return { id, blob: blob.toString('hex'), representativePackage: PACKAGE, synchronizer, counter, version: 30 };
        });
        expect(exported).toEqual(expected.toSorted((a, b) => a.id.localeCompare(b.id)));
        expect(contents.inconsistencies).toEqual([]);
      },
    );
    await fc.assert(property, { numRuns: 30 });
  });

  test('lack those that are created or spent beyond the ledger end', async () => {
    const ledger = createLedger();
    const create = () => ledger.create({ signatories: [ALICE] });
    const kept = create();
    const spentInEvents = create();
    const spentInJournal = create();
    ledger.commit();
    create();
    ledger.archive(spentInEvents);
    ledger.rows.par_active_contracts.pop();
    ledger.archive(spentInJournal);
    ledger.rows.lapi_events_deactivate_contract.pop();

    const { ids, contents } = await read(ledger.toSql());
    expect(ids).toEqual([kept.id]);
    expect(contents).toMatchObject({ hasLaterRows: true, inconsistencies: [] });
    expect(contents.leftOut.spent.map(({ id }) => id)).toEqual([spentInEvents.id, spentInJournal.id]);
  });

  test('have a contract once, at its target, if its assignment has arrived before its unassignment', async () => {
    const ledger = createLedger();
    ledger.assign(ledger.create({ signatories: [ALICE] }), TWO, 1);

    const { exported, contents } = await readCommitted(ledger);
    expect(exported).toMatchObject([{ synchronizer: TWO, counter: 1 }]);
    expect(contents.inconsistencies).toEqual([]);

    ledger.rows.lapi_events_activate_contract.reverse();
    expect((await readCommitted(ledger)).exported).toEqual(exported);
  });

  test('lack one in mid-reassignment, which is named', async () => {
    const ledger = createLedger();
    const moving = ledger.create({ signatories: [ALICE] });
    ledger.unassign(moving);

    const { ids, contents } = await readCommitted(ledger);
    expect(ids).toEqual([]);
    expect(contents.reassignments).toEqual([
      {
        id: '0012',
        source: ONE,
        target: TWO,
        contracts: [{ id: moving.id, template: TEMPLATE, stakeholders: [ALICE] }],
      },
    ]);
  });

  test('are possibly outdated unless a party that only this participant hosts signs them', async () => {
    const shared = toId('shared');
    const ledger = createLedger().host(shared, { hosts: [UID, SHOP] });
    const ofStranger = ledger.create({ signatories: [STRANGER], observers: [ALICE] });
    const ofShared = ledger.create({ signatories: [shared], observers: [ALICE] });
    ledger.create({ signatories: [BOB], observers: [ALICE] });
    ledger.create({ signatories: [STRANGER], maintainers: [ALICE] });

    const { outdated, contents } = await readCommitted(ledger, { parties: ['alice'] });
    expect(outdated).toEqual([ofStranger.id, ofShared.id]);
    expect(contents.parties[0]?.templates).toEqual([
      { template: TEMPLATE, active: 4, exported: 4, observed: 3, possiblyOutdated: 2 },
    ]);
  });

  test('lack the coins that Splice imports, but not those of an external party', async () => {
    const dso = toId('DSO', 'dso');
    const customer = toId('customer', 'customer');
    const ledger = createLedger().host(customer, { keys: [Buffer.from('key')] });
    const own = ledger.create({ signatories: [dso, ALICE] });
    const external = ledger.create({ signatories: [dso, customer] });

    expect(await readCommitted(ledger)).toMatchObject({
      ids: [external.id],
      contents: { leftOut: { importedBySplice: 1 } },
    });
    expect((await readCommitted(ledger, { includeCoins: true })).ids).toEqual(listIds(own, external));
  });
});

describe('the parties of an export', () => {
  test('a party with another host on any synchronizer is left out, even if it is named', async () => {
    const ledger = createLedger().host(BOB, { hosts: [SHOP, UID], store: getStore(TWO) });
    ledger.create({ signatories: [BOB] });

    const { ids, contents } = await readCommitted(ledger, { parties: [BOB] });
    expect(ids).toEqual([]);
    expect(contents.parties.find(({ party }) => party === BOB)).toMatchObject({
      leftOut: 'other-hosts',
      otherHosts: [`PAR::${SHOP}`],
      templates: [{ active: 1, exported: 0 }],
    });
  });

  test('a party that is not named keeps its contracts out of the export', async () => {
    const ledger = createLedger();
    const ofAlice = ledger.create({ signatories: [ALICE] });
    ledger.create({ signatories: [BOB] });

    expect((await readCommitted(ledger, { parties: ['alice'] })).ids).toEqual([ofAlice.id]);
  });

  test('a proposal, a removal, an ended mapping and one in the authorized store host nobody', async () => {
    const ledger = createLedger()
      .host(toId('proposed'), { isProposal: true })
      .host(toId('removed'), { isRemoval: true })
      .host(toId('ended'), { validUntil: 2 })
      .host(toId('authorized'), { store: 30 })
      .host(toId('bank-2'), { hosts: [`other-${UID}`] });
    ledger.create({ signatories: [toId('ended')] });

    const { ids, contents } = await readCommitted(ledger);
    expect(contents.parties.map(({ party }) => party)).toEqual([ALICE, UID, BOB]);
    expect({ ids, others: contents.leftOut.ofOtherParties }).toEqual({ ids: [], others: 1 });
  });

  test('after an upgrade, the successor’s store counts once it has newer changes', async () => {
    const listHosted = async (ledger: ParticipantLedger) =>
      (await readCommitted(ledger)).contents.parties.map(({ party }) => party);
    const ledger = createLedger().host(ALICE, { store: SUCCESSOR_STORE });
    expect(await listHosted(ledger)).toEqual([ALICE, UID, BOB]);

    ledger.host(BOB, { store: SUCCESSOR_STORE, hosts: [SHOP], validFrom: 2 });
    expect(await listHosted(ledger)).toEqual([ALICE, UID]);
  });

  test('an external party has its signing keys, in each of the three formats', async () => {
    const keys = [Buffer.from('first'), Buffer.from([0xff, 0x00])];
    const a = toId('x', 'a');
    const b = toId('y', 'b');
    const c = toId('z', 'c');
    const ledger = createLedger().host(a, { keys }).host(b, { keys, version: 30 }).mapToKeys(c, keys).host(c);

    const external = (await readCommitted(ledger)).contents.parties.filter(({ kind }) => kind === 'external');
    const hosts = [{ participant: `PAR::${UID}`, permission: 'confirmation' }];
    expect(external.map(({ hosting }) => hosting)).toEqual(
      [1, 1, 2].map((threshold) => [
        { synchronizer: ONE, serial: 3, threshold: 1, hosts, signingKeys: { threshold, keys: ['Zmlyc3Q=', '/wA='] } },
      ]),
    );
  });
});

test('the users are those of every identity provider, as the Ledger API shows them', async () => {
  const ledger = createLedger();
  const { rows } = ledger;
  const id = 'o’brien\t"\\';
  rows.lapi_identity_provider_config.push(['idp', 'issuer', 'https://idp.example.com/keys', 'f', null]);
  rows.lapi_users.push([7, id, ALICE, 't', 'idp']);
  rows.lapi_user_rights.push([7, 1, null], [7, 3, BOB]);
  rows.lapi_user_annotations.push([7, 'team', 'a']);
  rows.lapi_party_records.push([7, ALICE, 'idp']);
  rows.lapi_party_record_annotations.push([7, 'desk', 'b']);

  const { users } = await readCommitted(ledger);
  expect(users.users).toEqual([
    {
      user: {
        id,
        primaryParty: ALICE,
        isDeactivated: true,
        identityProviderId: 'idp',
        metadata: { annotations: { team: 'a' } },
      },
      rights: [{ kind: { ParticipantAdmin: { value: {} } } }, { kind: { CanReadAs: { value: { party: BOB } } } }],
    },
  ]);
  expect(users.parties[0]).toEqual({
    party: ALICE,
    isLocal: true,
    identityProviderId: 'idp',
    localMetadata: { annotations: { desk: 'b' } },
  });
  expect(users.identityProviders).toEqual([
    { identityProviderId: 'idp', issuer: 'issuer', jwksUrl: 'https://idp.example.com/keys' },
  ]);
  expect(users.synchronizers).toEqual([{ synchronizerAlias: 'one', synchronizerId: ONE }]);
});

describe('bad input', () => {
  function createSample(): ParticipantLedger {
    const ledger = createLedger();
    ledger.create({ signatories: [ALICE], observers: [BOB] });
    ledger.unassign(ledger.create({ signatories: [BOB] }));
    ledger.commit();
    return ledger;
  }

  test.each<[string, (rows: ParticipantLedger['rows']) => unknown, RegExp]>([
    ['a contract without its row', (rows) => rows.par_contracts.shift(), /has the data of 0 of 1 active contract/],
    ['a contract without its blob', (rows) => rows.par_contracts[0]?.fill(null, 2), /has the data of 0 of 1/],
    [
      'the blob of another contract',
      (rows) => rows.par_contracts[0]?.fill(rows.par_contracts[1]?.[2] ?? null, 2),
      /0 of 1/,
    ],
    [
      'a lost deactivation',
      (rows) => rows.lapi_events_deactivate_contract.pop(),
      /show 2 active contracts, and par_active_contracts shows 1/,
    ],
    [
      'a lost activation',
      (rows) => rows.lapi_events_activate_contract.shift(),
      /show 0 active contracts, and par_active_contracts shows 1/,
    ],
    [
      'equal counts of different contracts',
      (rows) => rows.par_active_contracts[0]?.fill(Buffer.of(1), 1, 2),
      /lacks 1 of them/,
    ],
  ])('%s is an inconsistency', async (_, spoil, expected) => {
    const ledger = createSample();
    spoil(ledger.rows);
    expect((await read(ledger.toSql())).contents.inconsistencies).toEqual([expect.stringMatching(expected)]);
  });

  test.each<[string, (sql: string) => string, RegExp]>([
    ['a newer schema', (sql) => sql.replace('\n8.0\n', '\n9.0\n'), /unknown version 9\.0/],
    ['an older schema', (sql) => sql.replace('5.0\n8.0\n', '4.3\n'), /unknown version 4\.3/],
    ['a missing column', (sql) => sql.replace('change, ts)', 'change, at)'), /no column par_active_contracts\.ts/],
    [
      'a dump that ends between tables',
      (sql) => sql.slice(0, sql.indexOf('COPY public.par_contracts')),
      /no table par_/,
    ],
    [
      'a dump that ends within a table',
      (sql) => sql.slice(0, sql.indexOf('COPY public.par_contracts') + 200),
      /ends within the rows/,
    ],
    [
      'missing deactivations',
      (sql) => sql.replace('COPY public.lapi_events_deactivate', 'COPY public.x'),
      /no table lapi_events_deactivate_contract before/,
    ],
    ['two participants', (sql) => sql + sql, /several tables common_node_id/],
    ['INSERT statements', (sql) => `INSERT INTO public.common_node_id VALUES (1);\n${sql}`, /INSERT statements/],
  ])('%s is refused', async (_, spoil, expected) => {
    await expect(read(spoil(createSample().toSql()))).rejects.toThrow(expected);
  });

  test('a package that no DAR has is named', async () => {
    const ledger = createSample();
    ledger.rows.par_dars.pop();
    expect((await read(ledger.toSql())).contents.missingPackages).toEqual([PACKAGE]);
  });

  testWithDamage('a participant’s dump', () => createSample().formatRows(), read);
});
