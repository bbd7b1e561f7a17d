import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { getProtocol } from '#protocols/registry.ts';
import { readAllSetsOrThrow } from '#vault/logs/manifests.ts';
import { verifySetContents } from '#vault/verify/deep.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { startTestPostgres } from '../support/postgres/test-server.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';
import { type BackupFixture, runBackupInProcess } from '../support/sets/splice-backups.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';

const recordings = process.env['LEDGERHOLD_FIXTURES'];
const COMPONENTS = ['participant', 'mediator', 'sequencer'] as const;
const describeWithRecordings =
  recordings === undefined
    ? (name: string, _: () => void) =>
        describe.skip(`${name} (LEDGERHOLD_FIXTURES is not set)`, () => test.todo('is recorded'))
    : describeWithPostgres;

/** A real Canton network's databases, dumped under load: set a in the right order, set b with the sequencer first. */
describeWithRecordings('the databases of a real Canton network', () => {
  const folder = join(recordings ?? '', 'canton');
  const positions = () => JSON.parse(readFileSync(join(folder, 'positions.json'), 'utf8'));
  let server: ThrowawayPostgres;
  let identity = '';
  let fixture: Omit<BackupFixture, 'yaml' | 'env'>;
  let vault: MemoryVault;

  beforeAll(async () => {
    server = await startTestPostgres();
    const age = await generateAgeIdentity();
    identity = age.identity;
    vault = new MemoryVault();
    const clock = { now: () => new Date('2026-11-21T07:30:00Z') };
    fixture = { vault, clock, keys: generateKeys(), encryption: createAgeEncryption([age.recipient]) };
    const admin = await connectPostgres(server.url('postgres'));
    for (const set of ['a', 'b']) {
      for (const component of COMPONENTS) {
        await admin.query(`CREATE DATABASE ${set}_${component}`);
        const args = [
          '--no-owner',
          '--no-privileges',
          '-d',
          server.url(`${set}_${component}`),
          join(folder, `${set}-${component}.dump`),
        ];
        await promisify(execFile)(join(server.tools, 'pg_restore'), args);
      }
    }
    await admin.end();
  });

  afterAll(() => server.stop());

  const backup = (set: 'a' | 'b', slot: string) =>
    runBackupInProcess(
      {
        ...fixture,
        env: Object.fromEntries(COMPONENTS.map((each) => [each.toUpperCase(), server.url(`${set}_${each}`)])),
        yaml: `
network: recorded
vault: { folder: ./unused }
encryption: none
signing: { keyFile: ./unused.pem }
nodes:
  - name: network-${set}
    protocol: canton
    components:
${COMPONENTS.map((each) => `      ${each}: { postgres: { url: { env: ${each.toUpperCase()} } } }`).join('\n')}
`,
      },
      slot,
    );

  const prove = (sets?: string[]) =>
    verifyVault({
      vault,
      publicKeys: [fixture.keys.publicKey],
      lookupProtocol: getProtocol,
      depth: 'bytes' as const,
      ...(sets && { sets }),
      deep: (proof, manifest) =>
        verifySetContents(proof, manifest, {
          vault,
          decrypt: createAgeDecryption(identity),
        }),
    });

  test('dumps of a real Canton network taken in the right order pass verification', async () => {
    const set = (await backup('a', 'ordered')).sealManifest?.set ?? '';
    const report = await prove([set]);
    expect(report.sets).toMatchObject([{ set, status: 'proven', findings: [] }]);
    const { participant, mediator, sequencer, verdict } = positions().a;
    const upper = { component: 'sequencer', value: String(sequencer.watermark_max_ts_us) };
    expect(report.sets[0]?.comparisons).toEqual(
      expect.arrayContaining([
        expect.objectContaining({
          lower: expect.objectContaining({
            component: 'participant',
            value: String(participant.sequenced_events_max_ts_us),
          }),
          upper: expect.objectContaining(upper),
          difference: String(verdict.participant_minus_sequencer_us),
        }),
        expect.objectContaining({
          lower: expect.objectContaining({ component: 'mediator', value: String(mediator.sequenced_events_max_ts_us) }),
          upper: expect.objectContaining(upper),
          difference: String(verdict.mediator_minus_sequencer_us),
        }),
      ]),
    );
  });

  test('a Canton backup is rejected if its sequencer’s dump is older than its participant’s', async () => {
    const refused: Error = await backup('b', 'forked').then(
      () => Promise.reject(new Error('it was sealed')),
      (error: Error) => error,
    );
    expect(refused).toMatchObject({ name: 'OrderViolated', kind: 'violation' });
    expect(refused.message).toContain('2026-11-21T07:26:05.459317Z');
    expect(refused.message).toContain('2026-11-21T07:25:59.889441Z');
    for await (const _ of readAllSetsOrThrow(vault, 'network-b')) throw new Error('a backup appeared');
  });

  test('a Canton backup with an unrecognized database schema is stored as unverified', async () => {
    const admin = await connectPostgres(server.url('a_participant'));
    await admin.query('ALTER TABLE common_sequenced_events RENAME COLUMN ts TO time_stamp');
    try {
      const { sealManifest } = await backup('a', 'altered');
      expect(sealManifest?.verdict).toBe('unknown');
      const report = await prove([sealManifest?.set ?? '']);
      expect(report.sets[0]?.status).toBe('unknown');
    } finally {
      await admin.query('ALTER TABLE common_sequenced_events RENAME COLUMN time_stamp TO ts');
      await admin.end();
    }
  });
});
