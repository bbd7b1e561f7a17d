import { createPrivateKey, createPublicKey } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import type { Manifest } from '#core/sets/manifest.ts';
import { type DumpedRow, readDumpRows } from '#io/postgres/dumped-rows.ts';
import { deriveIdentities } from '#protocols/canton/splice/disaster/derive-identities.ts';
import { recover } from '#protocols/canton/splice/disaster/recover.ts';
import type { IdentitiesDump } from '#protocols/canton/splice/identities-schema.ts';
import { SpliceNode } from '#protocols/canton/splice/schema.ts';
import type { DumpCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { type CommandFixture, createCommandFixture, readFileMode } from '#test/support/command-fixture.ts';
import { captureRejection, dumpError } from '#test/support/errors.ts';
import {
  bytea,
  DELEGATION,
  KEYS,
  keyOf,
  NAMESPACE,
  OWN_KEYS,
  OWNER_TO_KEY,
  PARTICIPANT,
  participant,
  type Rows,
  transaction,
  VETTED_PACKAGES,
} from '#test/support/sets/participant-rows.ts';

const fixtures = process.env['LEDGERHOLD_FIXTURES'];
const testRecorded = fixtures === undefined ? test.skip : test;

const nodeWith = (more: object = {}): SpliceNode =>
  SpliceNode.parse({
    name: 'validator-1',
    protocol: 'splice',
    identities: { keptElsewhere: 'nowhere' },
    components: { participant: { postgres: { url: { env: 'DB' } } } },
    ...more,
  });

async function* rowsOf(databases: Readonly<Record<string, Rows>>): AsyncGenerator<DumpedRow> {
  for (const [database, rows] of Object.entries(databases))
    for (const [table, row] of rows) yield { database, table, row };
}

describe('splice derive-identities', () => {
  let fixture: CommandFixture;
  beforeAll(async () => {
    fixture = await createCommandFixture('splice');
  });
  beforeEach(() => fixture.clear());
  afterAll(async () => {
    await fixture[Symbol.asyncDispose]();
  });

  const ports = (options: DumpCommandPorts['options'], more: Partial<DumpCommandPorts> = {}): DumpCommandPorts => {
    const unused = () => {
      throw new Error('this test has no database');
    };
    return { ...fixture.ports(options), readDumpRows: unused, readDatabaseRows: unused, ...more };
  };
  const derive = async (databases: Readonly<Record<string, Rows>>, node = nodeWith()) => {
    await deriveIdentities.run(
      node,
      ports({ from: 'x.dump', to: 'x.json' }, { readDumpRows: () => rowsOf(databases) }),
    );
    return JSON.parse(await readFile(join(fixture.folder, 'x.json'), 'utf8')) as IdentitiesDump;
  };
  const snapshotOf = async (transactions: Rows): Promise<string> =>
    Buffer.from((await derive({ '': participant(transactions) })).authorizedStoreSnapshot, 'base64').toString('latin1');

  testRecorded.each(['a', 'b'])(
    '`splice derive-identities` extracts a node’s keys from the real database dump %s (needs LEDGERHOLD_FIXTURES)',
    async (set) => {
      const from = join(fixtures ?? '', 'canton', `${set}-participant.dump`);
      const dumped = (dump: AsyncIterable<Uint8Array> | string, tables: readonly string[]) =>
        readDumpRows(dump, tables, { environment: process.env });
      const { code, data, text } = await deriveIdentities.run(nodeWith(), ports({ from }, { readDumpRows: dumped }));
      expect({ code, keys: data['keys'] }).toEqual({ code: 'IDENTITIES_WRITTEN', keys: 'plaintext' });
      const file = join(fixture.folder, 'identities-participant1.json');
      expect(data['file']).toBe(file);
      expect(await readFileMode(file)).toBe('600');
      const { id, keys, authorizedStoreSnapshot } = JSON.parse(await readFile(file, 'utf8')) as IdentitiesDump;
      const topology = Buffer.from(authorizedStoreSnapshot, 'base64');
      expect(topology.includes(id)).toBe(true);
      expect(keys.map(({ name }) => name?.replace('participant1-', '')).toSorted()).toEqual([
        'encryption',
        'namespace',
        'sequencer-auth',
        'signing',
      ]);
      for (const key of keys) {
        const pair = Buffer.from('keyPair' in key ? key.keyPair : '', 'base64');
        // PKCS 8 begins with its version, which no public key has.
        const start = Math.max(pair.indexOf('302e020100', 'hex'), pair.indexOf('308193020100', 'hex'));
        const secret = createPrivateKey({ key: pair.subarray(start), format: 'der', type: 'pkcs8' });
        const open = createPublicKey(secret).export({ format: 'der', type: 'spki' });
        expect([pair.includes(open), topology.includes(open)]).toEqual([true, true]);
        expect(dumpError(data) + text.join() + fixture.messages.join()).not.toContain(pair.toString('base64'));
      }
      // What it has written, `recover` takes.
      const recovered = await recover.run(
        nodeWith(),
        ports({ from: 'identities-participant1.json', partyHint: 'acme-1' }, { readDatabaseRows: () => rowsOf({}) }),
      );
      expect(recovered).toMatchObject({ code: 'READY_TO_ONBOARD', data: { from: id } });
    },
  );

  test('`splice derive-identities` writes a node’s keys and identity records exactly as Canton does', async () => {
    const { id, keys, authorizedStoreSnapshot } = await derive({ '': participant() });
    expect(id).toBe(PARTICIPANT);
    const [, signing, encryption] = keys.map((key) =>
      Buffer.from('keyPair' in key ? key.keyPair : '', 'base64').toString('latin1'),
    );
    const both = (name: string) => `\xcc\x01\n\x64${keyOf('public', name)}\x12\x64${keyOf('secret', name)}\x10\x1e`;
    expect(signing).toBe(`\n\xcf\x01\n${both('signing')}`);
    expect(encryption).toBe(`\n\xcf\x01\x12${both('encryption')}`);
    // 1.000001 seconds: one second and 1,000 nanoseconds.
    const time = '\x05\x08\x01\x10\xe8\x07';
    const item = `\n${time}\x1a\x54<2 ${PARTICIPANT}>"${time}`;
    expect(Buffer.from(authorizedStoreSnapshot, 'base64').toString('latin1')).toBe(`\n\x66\n\x64${item}\x10\x1e`);
  });

  test('a Splice node’s identity read from a dump has no records of other nodes, and no unapproved ones', async () => {
    const snapshot = await snapshotOf([
      transaction(10, OWNER_TO_KEY),
      transaction(9, OWNER_TO_KEY, { valid_until: '2000000' }),
      transaction(1, DELEGATION),
      transaction(3, VETTED_PACKAGES),
      transaction(4, OWNER_TO_KEY, { store_id: '8' }),
      transaction(5, OWNER_TO_KEY, { is_proposal: 't' }),
      transaction(6, OWNER_TO_KEY, { rejection_reason: 'no' }),
      transaction(7, DELEGATION, { namespace: NAMESPACE.replace('ab', 'ac') }),
    ]);
    expect([...snapshot.matchAll(/<(\d+)/g)].map(([, id]) => id)).toEqual(['1', '9', '10']);
    // Valid until second 2.
    expect(snapshot).toContain('\x12\x02\x08\x02');
  });

  test('`splice derive-identities` also finds key registrations stored in Canton 3.3’s layout', async () => {
    expect(await snapshotOf([transaction(2, OWNER_TO_KEY, { store_id: 'Authorized' })])).toContain('<2');
  });

  test('`splice derive-identities` exports key ids for keys that are held in a KMS', async () => {
    const inKms = KEYS.map(
      (name) =>
        [
          'common_kms_metadata_store',
          {
            fingerprint: `fingerprint-of-${name}`,
            kms_key_id: `arn:${name}`,
            purpose: name === 'encryption' ? '1' : '0',
          },
        ] as const,
    );
    const long = transaction(1, DELEGATION, { instance: bytea('.'.repeat(500)) });
    const rows = participant([OWN_KEYS, long]).filter(([table]) => table !== 'common_crypto_private_keys');
    const { keys } = await derive({ '': [...rows, ...inKms] });
    expect(keys).toEqual([
      { type: 'signing', keyId: 'arn:namespace', name: 'namespace' },
      { type: 'signing', keyId: 'arn:signing', name: 'signing' },
      { type: 'encryption', keyId: 'arn:encryption', name: 'encryption' },
    ]);
  });

  test('extracting a Splice node’s keys from a database dump leaves out the keys of other nodes', async () => {
    const rows: Rows = [
      ...participant(),
      ['common_crypto_public_keys', { key_id: 'b', purpose: '0', name: 'of-bob-signing', data: '\\x00' }],
      ['common_crypto_public_keys', { key_id: 'c', purpose: '0', name: 'cometbft-governance-keys', data: '\\x00' }],
      ['common_crypto_private_keys', { key_id: 'c', purpose: '0', wrapper_key_id: null, data: '\\x00' }],
    ];
    expect((await derive({ '': rows })).keys.map(({ name }) => name)).toEqual([...KEYS]);
  });

  test('`splice derive-identities` finds the node’s database in a dump of a whole server', async () => {
    const sequencer = participant([transaction(2, OWNER_TO_KEY, { instance: bytea(`SEQ::alice::${NAMESPACE}`) })]);
    expect(await derive({ sequencer, participant: participant(), other: [] })).toMatchObject({ id: PARTICIPANT });
  });

  test.each<[string, Readonly<Record<string, Rows>>, string, object]>([
    ['no Canton node', { '': [] }, 'it has no identity of a Canton node', {}],
    ['another node', { '': participant([]) }, `it has alice::${NAMESPACE}, but no keys that a participant`, {}],
    ['two participants', { 'par-3': participant(), 'par-4': participant() }, 'in the databases par-3, par-4', {}],
    ['encrypted keys', { '': participant([OWN_KEYS], { wrapper_key_id: 'arn:w' }) }, 'with the KMS key arn:w', {}],
    [
      'keys in an unknown form',
      { '': participant([OWN_KEYS], { data: '\\x0a0161101f' }) },
      'newer versions of Canton',
      {},
    ],
    [
      'another participant',
      { '': participant() },
      'the config names',
      { participant: PARTICIPANT.replace('ab', 'ac') },
    ],
  ])('extracting a Splice node’s keys refuses a dump of %s, and writes nothing', async (_, databases, why, more) => {
    const error = await captureRejection(derive(databases, nodeWith(more)));
    expect(error).toMatchObject({ name: 'NoIdentitiesInDump', kind: 'usage' });
    expect(error.message).toContain(why);
    expect(dumpError(error)).not.toContain('secret key');
    await expect(readFile(join(fixture.folder, 'x.json'))).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test('extracting a Splice node’s keys refuses an RDS snapshot, and advises restoring it to a new instance', async () => {
    const set = { node: 'validator-1', seq: 12 } as unknown as Manifest;
    const captured = async () => ({
      set,
      bytes: Readable.from([Buffer.from('{"format":"ledgerhold/rds-snapshot/1"}')]),
    });
    const dumped = (dump: AsyncIterable<Uint8Array> | string, tables: readonly string[]) =>
      readDumpRows(dump, tables, { environment: process.env });
    const error = await captureRejection(
      deriveIdentities.run(nodeWith(), ports({}, { openComponent: captured, readDumpRows: dumped })),
    );
    expect(error).toMatchObject({ name: 'NoIdentitiesInDump', remedy: expect.stringContaining('new instance') });
  });
});
