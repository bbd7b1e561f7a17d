import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  CreateBucketCommand,
  PutBucketLifecycleConfigurationCommand,
  PutBucketVersioningCommand,
} from '@aws-sdk/client-s3';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { parse, stringify } from 'yaml';
import { createS3Client } from '#aws/s3/client.ts';
import { formatVaultLocation, openPlanVault } from '#features/shared/vaults.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { type ChainCli, startChainCli } from '../support/chain/cli.ts';
import { runCli } from '../support/cli/cli.ts';
import { loadTestContext } from '../support/context.ts';
import { isInstalled, STORE_SERVERS, type StoreServer, startStoreServer } from '../support/emulators/stores.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { appendEvent, queryValue, startVolumeDatabases } from '../support/sets/volume-databases.ts';

let fixture: ChainCli;
const servers: Pick<StoreServer, 'stop'>[] = [];

async function start(name: (typeof STORE_SERVERS)[number]) {
  const server = await startStoreServer(name);
  servers.push(server);
  return server.location;
}

async function configure(changes: object): Promise<void> {
  const file = join(fixture.cwd, 'ledgerhold.yaml');
  await writeFile(file, stringify({ ...parse(await readFile(file, 'utf8')), ...changes }));
}

const run = (...args: string[]) => runCli([...args, '--json'], { cwd: fixture.cwd });

async function succeed(...args: string[]): Promise<string> {
  const { stdout } = await run(...args);
  expect(stdout).toMatch(/^\{\s*"ok": ?true/);
  return stdout;
}

(STORE_SERVERS.every(isInstalled) ? describe : describe.skip)(
  'CLI commands work with vaults on S3, Google Cloud and Azure emulators',
  () => {
    beforeEach(async () => {
      fixture = await startChainCli(24);
    });
    afterEach(async () => {
      await Promise.all(servers.splice(0).map((server) => server.stop()));
      await fixture[Symbol.asyncDispose]();
    });

    test('backups replicate between two S3 servers with the same bucket name and different credentials', async () => {
      const [vault, secondVault] = await Promise.all([start('MinIO'), start('MinIO')]);
      await configure({ vault, secondVault });
      await succeed('serve', '--once');
      await succeed('verify', '--all');
      expect(await succeed('verify', '--all', '--vault', formatVaultLocation(secondVault, String))).toContain(
        'consortium',
      );
    });

    test('`doctor` warns if a versioned S3 bucket never expires noncurrent versions', async () => {
      const { s3 } = await start('MinIO');
      const secretAccessKey = (await readFile(s3?.credentials?.secretAccessKey.file ?? '', 'utf8')).trim();
      const client = createS3Client({
        endpoint: s3?.endpoint ?? '',
        region: 'us-east-1',
        credentials: { accessKeyId: 'acme', secretAccessKey },
      });
      await client.send(new CreateBucketCommand({ Bucket: 'bank-a' }));
      for (const Bucket of ['backups', 'bank-a'])
        await client.send(new PutBucketVersioningCommand({ Bucket, VersioningConfiguration: { Status: 'Enabled' } }));
      await configure({ vault: { s3 }, members: [{ ...s3, id: 'bank-a', bucket: 'bank-a', account: '222222222222' }] });
      expect((await run('doctor', '--verbose')).stdout).toContain('never expire');
      const Rules = [
        { Status: 'Enabled' as const, Filter: { Prefix: '' }, NoncurrentVersionExpiration: { NoncurrentDays: 30 } },
      ];
      await client.send(
        new PutBucketLifecycleConfigurationCommand({ Bucket: 'backups', LifecycleConfiguration: { Rules } }),
      );
      expect((await run('doctor', '--verbose')).stdout).not.toContain('never expire');
      // The check gets in with these credentials, and finds that they may do too much.
      expect((await run('members', 'add', 'bank-a')).stdout).toMatch(/DELET/);
    });

    test('backups go to Google Cloud and on to Azure, and a new machine recovers the config', async () => {
      const [vault, secondVault] = await Promise.all([start('fake-gcs-server'), start('Azurite')]);
      await configure({ vault, secondVault });
      await succeed('serve', '--once');
      await succeed('verify', '--all');
      expect(await succeed('verify', '--all', '--vault', formatVaultLocation(secondVault, String))).toContain(
        'consortium',
      );
      const fingerprint = await (await createKeyFileSigner(join(fixture.cwd, 'signing-key.pem'))).fingerprint();
      await succeed(
        'init',
        '--config',
        'new.yaml',
        '--vault',
        formatVaultLocation(vault, String),
        '--public-key',
        fingerprint,
      );
      expect(parse(await readFile(join(fixture.cwd, 'new.yaml'), 'utf8'))).toMatchObject({ vault, secondVault });
    });

    describeWithPostgres('a database', () => {
      test('a database is backed up to Google Cloud, copied to Azure, and restored from each', async () => {
        const [vault, secondVault] = await Promise.all([start('fake-gcs-server'), start('Azurite')]);
        const postgres = await startVolumeDatabases();
        servers.push(postgres);
        await appendEvent(postgres, 1000);
        await writeFile(join(fixture.cwd, 'url'), postgres.url('participant'));
        const components = { participant: { postgres: { url: { file: './url' } } } };
        await configure({
          vault,
          secondVault,
          encryption: 'none',
          nodes: [{ name: 'bank', protocol: 'canton', components }],
        });
        expect(JSON.parse((await run('doctor')).stdout).findings).toContainEqual(
          expect.objectContaining({ check: 'second-store', level: 'ok' }),
        );
        // A plan has no endpoint. Opening makes no request.
        const planned = await openPlanVault(await loadTestContext({ cwd: fixture.cwd }), {
          vault: 'azure://acme/backups/',
        });
        expect(planned.server).toMatch(/^localhost:/);
        await succeed('serve', '--once');
        const query = (sql: string) => queryValue(postgres.url('participant'), sql);
        for (const [index, source] of [vault, secondVault].entries()) {
          await query('DROP SCHEMA public CASCADE');
          const address = formatVaultLocation(source, String);
          await succeed('restore', 'plan', '--vault', address, '--out', `${index}.json`);
          await succeed('restore', 'apply', `${index}.json`, '--vault', address, '--fenced');
          expect(await query('SELECT max(ts) AS value FROM common_sequenced_events')).toBe('1000');
        }
      });
    });

    test('chain backups are uploaded to consortium members’ buckets on Google Cloud and Azure', async () => {
      const [google, azure] = await Promise.all([start('fake-gcs-server'), start('Azurite')]);
      await configure({
        members: [
          { id: 'bank-a', ...google },
          { id: 'bank-b', ...azure },
        ],
      });
      await succeed('backup');
      for (const id of ['bank-a', 'bank-b']) await succeed('members', 'add', id, '--deliver');
      expect(JSON.parse(await succeed('deliver'))).toMatchObject({
        members: [{ outcome: 'whole' }, { outcome: 'whole' }],
      });
      await succeed('verify', '--all');
    });

    test.each(['MinIO', 'Azurite'] as const)(
      'wrong credentials for %s fail the backup, naming the bucket',
      async (name) => {
        const vault = await start(name);
        await writeFile(
          (vault.s3?.credentials?.secretAccessKey ?? vault.azure?.credentials?.accountKey)?.file ?? '',
          btoa('wrong'),
        );
        await configure({ vault });
        expect(JSON.parse((await run('backup')).stdout)).toMatchObject({
          ok: false,
          error: { name: 'VaultUnavailable', message: expect.stringContaining('backups/') },
        });
      },
    );
  },
);
