import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import type { Manifest } from '#core/sets/manifest.ts';
import { NotADump } from '#io/postgres/errors.ts';
import { toByteStream } from '#io/streams/chunks.ts';
import { deriveIdentities } from '#protocols/canton/splice/disaster/derive-identities.ts';
import { RecoverJson } from '#protocols/canton/splice/disaster/json.ts';
import { recover } from '#protocols/canton/splice/disaster/recover.ts';
import { IDENTITY_TABLES } from '#protocols/canton/splice/disaster/stored-identities.ts';
import { IdentitiesDump } from '#protocols/canton/splice/identities-schema.ts';
import { readIdentityKeys } from '#protocols/canton/splice/identity-keys.ts';
import { SpliceNode } from '#protocols/canton/splice/schema.ts';
import type { LedgerCommandOptions } from '#protocols/contracts/ledger-command.ts';
import { type CommandFixture, createCommandFixture } from '#test/support/command-fixture.ts';
import { captureRejection } from '#test/support/errors.ts';
import {
  AUTH_KEY,
  BEFORE_ROTATION,
  backUp,
  editRows,
  exportIdentities,
  listDumpedRows,
  NEW_KEYS,
  omitKeys,
  omitSerials,
  REVOKED_KEYS,
  ROTATED,
} from '#test/support/sets/rotated-participant.ts';
import type { Tables } from '#test/support/sets/row-facts.ts';

const NODE = SpliceNode.parse({
  name: 'validator-1',
  protocol: 'splice',
  identities: { keptElsewhere: 'nowhere' },
  components: { participant: { postgres: { url: { env: 'DB' } } } },
});
const PRESENT = [AUTH_KEY, ...NEW_KEYS].toSorted();
/** The notes that release 0.13.0 did not take of Canton 3.8. */
const EARLIER_RELEASE = {
  facts: {
    'participant.presentKeySerial': undefined,
    'participant.keySerial': undefined,
    'participant.keyHistory': undefined,
  },
};

let fixture: CommandFixture;
beforeAll(async () => {
  fixture = await createCommandFixture('splice');
});
beforeEach(() => fixture.clear());
afterAll(async () => {
  await fixture[Symbol.asyncDispose]();
});

const readIdentities = async (file: unknown) => IdentitiesDump.parse(JSON.parse(await readFile(String(file), 'utf8')));

async function listAnnounced(file: unknown): Promise<string[]> {
  const { announced, lacking } = readIdentityKeys(await readIdentities(file));
  expect(lacking).toEqual([]);
  return announced.map(({ fingerprint }) => fingerprint).toSorted();
}

interface Loss {
  readonly exported: IdentitiesDump;
  readonly backup: Manifest;
  /** Without it, the participant's backup is a snapshot. */
  readonly dump?: Tables;
  readonly options?: LedgerCommandOptions;
}

async function runRecover({ exported, backup, dump, options }: Loss) {
  const ports = fixture.ports(
    { partyHint: 'acme-1', ...options },
    {
      findNewestSet: async () => backup,
      openComponent: async () => ({ set: backup, bytes: toByteStream(Buffer.from(JSON.stringify(exported))) }),
      readDumpRows: async function* (_, tables) {
        if (dump === undefined) throw new NotADump('it does not begin like one');
        if (tables === IDENTITY_TABLES) yield* listDumpedRows(dump);
      },
    },
  );
  return RecoverJson.parse((await recover.run(NODE, ports)).data);
}

const derive = (tables: Tables) =>
  deriveIdentities.run(NODE, fixture.ports({ from: 'x.dump' }, { readDumpRows: () => listDumpedRows(tables) }));

test.each([
  ['keeps', ROTATED],
  ['has deleted', omitKeys(ROTATED, REVOKED_KEYS)],
])('derived identities name the present keys of a participant that %s its revoked ones', async (_, tables) => {
  const { data } = await derive(tables);

  expect(await listAnnounced(data['file'])).toEqual(PRESENT);
  expect(data['mayNameRevokedKeys']).toBe(false);
});

test.each([
  ['a key change', omitSerials(ROTATED, 3)],
  ['a present private key', omitKeys(ROTATED, NEW_KEYS)],
])('identities from a dump that lacks %s are written with a warning', async (_, tables) => {
  const { data, text } = await derive(tables);

  expect(await listAnnounced(data['file'])).toEqual([AUTH_KEY, ...REVOKED_KEYS].toSorted());
  expect(fixture.messages).toEqual([expect.stringContaining('may name revoked keys')]);
  expect(text.join()).toContain('--accept-revoked-keys');
});

test.each([
  ['keeps', ROTATED],
  ['has deleted', omitKeys(ROTATED, REVOKED_KEYS)],
])('the notes of a snapshot correct the export of a participant that %s its revoked keys', async (_, tables) => {
  const exported = exportIdentities(tables);
  const result = await runRecover({ exported, backup: await backUp(tables) });

  expect(result).toMatchObject({ keysCorrectedFrom: 'the notes of validator-1/7', mayNameRevokedKeys: false });
  expect(await listAnnounced(result.file)).toEqual(PRESENT);
  expect((await readIdentities(result.file)).keys).toEqual(exported.keys);
});

test.each([
  ['a backup of an earlier release', ROTATED, EARLIER_RELEASE, ROTATED],
  ['an export from before the new keys', BEFORE_ROTATION, {}, ROTATED],
  ['both', BEFORE_ROTATION, EARLIER_RELEASE, ROTATED],
  [
    'encrypted keys',
    ROTATED,
    EARLIER_RELEASE,
    editRows(ROTATED, 'common_crypto_private_keys', (row) => ({ ...row, wrapper_key_id: 'arn' })),
  ],
])('the participant’s dump corrects the identities, with %s', async (_, atExport, options, dump) => {
  const result = await runRecover({
    exported: exportIdentities(atExport),
    backup: await backUp(ROTATED, options),
    dump,
  });

  expect(result.keysCorrectedFrom).toBe('participant of validator-1/7');
  expect(await listAnnounced(result.file)).toEqual(PRESENT);
});

test('a corrected file of the operator’s is written anew, and stays as it is', async () => {
  const exported = exportIdentities(ROTATED);
  const own = join(fixture.folder, 'own.json');
  await writeFile(own, JSON.stringify(exported));

  const { file } = await runRecover({ exported, backup: await backUp(ROTATED), options: { from: 'own.json' } });

  expect(await listAnnounced(file)).toEqual(PRESENT);
  expect(await readIdentities(own)).toEqual(exported);
});

test('an export with the present keys is unchanged, and no dump of the participant is read for it', async () => {
  const exported = exportIdentities(BEFORE_ROTATION);
  const result = await runRecover({ exported, backup: await backUp(BEFORE_ROTATION, EARLIER_RELEASE) });

  expect(await readIdentities(result.file)).toEqual(exported);
  expect(result).toMatchObject({ keysCorrectedFrom: null, mayNameRevokedKeys: false });
});

test('a key that was not yet announced at the backup gets a caution', async () => {
  const tables = omitSerials(ROTATED, 2, 3, 4, 5);
  const { cautions } = await runRecover({ exported: exportIdentities(tables), backup: await backUp(tables) });

  expect(cautions[0]).toContain('a key that it had not announced');
});

test.each([
  ['no dump can be read', ROTATED, undefined],
  ['the dump is older than the new keys', BEFORE_ROTATION, BEFORE_ROTATION],
])('if %s, nothing is written or reserved without the option', async (_, atBackup, dump) => {
  const loss = {
    exported: exportIdentities(ROTATED),
    backup: await backUp(atBackup, EARLIER_RELEASE),
    ...(dump && { dump }),
  };

  expect(await captureRejection(runRecover(loss))).toMatchObject({
    message: expect.stringContaining('keys may be revoked'),
    remedy: expect.stringContaining('--accept-revoked-keys'),
  });
  expect([await readdir(fixture.folder), fixture.vault.objects.size]).toEqual([['signing-key.pem'], 0]);
});

test('with the option, the steps replace each key after a backup has its successor', async () => {
  const loss = { exported: exportIdentities(ROTATED), backup: await backUp(ROTATED, EARLIER_RELEASE) };
  const { steps, cautions, mayNameRevokedKeys } = await runRecover({ ...loss, options: { acceptRevokedKeys: true } });
  const lines = steps.flatMap((step) => step.lines).join('\n');

  expect([mayNameRevokedKeys, cautions[0]]).toEqual([true, expect.stringContaining('The keys may be revoked')]);
  expect(lines).toMatch(/SequencerAuthenticationOnly.*ProtocolOnly.*generate_encryption_key.*rotation begin.*add_key/s);
  expect(lines.match(/(?<=remove_key.*")1220\w+/g)).toEqual([AUTH_KEY, ...REVOKED_KEYS]);
});

test('identities that name deleted keys are refused also with the option, because Splice cannot onboard with them', async () => {
  const tables = omitKeys(ROTATED, REVOKED_KEYS);
  const loss = { exported: exportIdentities(tables), backup: await backUp(tables, EARLIER_RELEASE) };

  expect(await captureRejection(runRecover({ ...loss, options: { acceptRevokedKeys: true } }))).toMatchObject({
    remedy: expect.stringContaining('from before the deletion'),
  });
});

test.each([
  ['participant2', /Splice unhosts all external parties/],
  ['acme-1', /does not move external parties/],
])('with the party hint %s, the cautions say what happens to external parties', async (partyHint, effect) => {
  const loss = { exported: exportIdentities(ROTATED), backup: await backUp(ROTATED), options: { partyHint } };

  expect((await runRecover(loss)).cautions).toContainEqual(expect.stringMatching(effect));
});
