import { execFile } from 'node:child_process';
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { Slot } from '#core/names.ts';
import { runSetBackupLocally } from '#features/backup/run-backup.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import { prepareSetNode } from '#features/shared/nodes.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { getProtocol } from '#protocols/registry.ts';
import { type CliOptions, runCli } from '../support/cli/cli.ts';
import { loadTestContext } from '../support/context.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { recover } from '../support/restore/recover.ts';
import { SCHEMA, startToySynchronizer } from '../support/restore/toy-synchronizer.ts';
import { onlyInLongRun } from '../support/seeds.ts';
import { CRASH_SAFE_SETTINGS, queryValue } from '../support/sets/volume-databases.ts';

const exec = promisify(execFile);
const OK = { exit: 0, text: expect.any(String) };

/** A folder with the config, and a cluster for the stand-in of kubectl. The participant's claim is `participant`. */
async function createSite(appClaim: string): Promise<string> {
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-volumes-'));
  await chmod(cwd, 0o755);
  for (const folder of ['claims', 'snapshots']) await mkdir(join(cwd, folder));
  const kubectl = `#!/bin/sh\nexec '${process.execPath}' '${resolve('test/io/volumes/kubectl.mjs')}' "$@"\n`;
  await writeFile(join(cwd, 'kubectl'), kubectl, { mode: 0o755 });
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  await writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: bank
    protocol: splice
    identities: { keptElsewhere: KMS }
    components:
      validator-app: { postgres: { url: { env: APP }, volume: { namespace: validator, claim: ${appClaim} } } }
      participant: { postgres: { url: { env: PARTICIPANT }, volume: { namespace: validator, claim: participant } } }
`,
  );
  return cwd;
}

async function backUpInWrongOrder({ cwd, env = {} }: CliOptions) {
  const ctx = await loadTestContext({ cwd, env });
  const prepared = await prepareSetNode(ctx, requireNamedOrOnlyNode(ctx.config, 'bank'));
  const order = [['participant', 'validator-app']] as const;
  const lookupProtocol = (name: string) => ({ ...getProtocol(name), order });
  const deps = { clock: ctx.clock, env, signal: ctx.signal, onCapture: () => {}, lookupProtocol };
  return runSetBackupLocally(ctx, prepared, { slot: Slot.parse('reversed'), reason: 'manual' }, deps);
}

/** Starts PostgreSQL on a volume, at the address of the lost server. Resolves to what stops it. */
async function startOnVolume(volume: string, { port, tools }: ThrowawayPostgres): Promise<() => Promise<void>> {
  const data = join(volume, 'data');
  const { uid, gid } = await stat(data);
  const control = async (...words: string[]) =>
    void (await exec(join(tools, 'pg_ctl'), ['-D', data, '-w', '-t', '600', ...words], { uid, gid, cwd: volume }));
  await rm(join(data, 'postmaster.pid'));
  const options = `-p ${port} -k '' -c listen_addresses=127.0.0.1`;
  await control('-l', join(volume, 'restored.log'), '-o', options, 'start');
  return () => control('-m', 'immediate', 'stop');
}

describeWithPostgres('a validator that is snapshotted under load is lost with our machine, and recovered', () => {
  test.each([
    ['on two volumes, where the wrong order is refused', 'app'],
    ...onlyInLongRun(['on one volume, as Splice’s charts have it', 'participant']),
  ] as const)('%s', async (_, appClaim) => {
    await using cleanUp = new AsyncDisposableStack();
    const cwd = cleanUp.adopt(await createSite(appClaim), (folder) => rm(folder, { recursive: true }));
    const network = cleanUp.adopt(await startToySynchronizer(CRASH_SAFE_SETTINGS), (toy) => toy.end());
    cleanUp.defer(network.stop);
    const claims = [...new Set([appClaim, 'participant'] as const)];
    const getVolume = (claim: string) => join(cwd, 'claims', claim);
    for (const claim of claims) await symlink(network.server(claim).socketDir, getVolume(claim));
    if (appClaim === 'participant') {
      network.move('app', network.server(appClaim).url('app'));
      await queryValue(network.url(appClaim), 'CREATE DATABASE app');
      await queryValue(network.url('app'), SCHEMA.app);
      await network.stop();
    }
    const urls = { APP: network.url('app'), PARTICIPANT: network.url('participant') };
    const env = { ...process.env, ...urls, CLUSTER: cwd, PATH: `${cwd}:${process.env['PATH']}` };
    const run = async (...args: string[]) => {
      const { exit, stdout, stderr } = await runCli(args, { cwd, env });
      return { exit, text: exit === 0 ? stdout : stdout + stderr };
    };

    network.start();
    await network.oneEvent();
    expect(await run('backup')).toEqual(OK);
    expect(await run('verify', '--deep')).toEqual(OK);
    if (appClaim === 'app') await expect(backUpInWrongOrder({ cwd, env })).rejects.toThrow(/app .* participant /);
    const snapshots = (await readdir(join(cwd, 'snapshots'))).filter((file) => file.endsWith('.json'));
    expect(snapshots).toHaveLength(claims.length);

    expect(await run('init', '--page')).toEqual(OK);
    const page = await readFile(join(cwd, 'ledgerhold-recovery.txt'), 'utf8');

    await network.crash(claims);
    for (const claim of claims) await rm(getVolume(claim)).then(() => mkdir(getVolume(claim)));
    for (const file of ['ledgerhold.yaml', 'signing-key.pem']) await rm(join(cwd, file));
    const newMachine = { cwd: await mkdtemp(join(cwd, 'new-')), env };
    const init = /ledgerhold (init --vault .*)/.exec(page)?.[1] ?? '';
    expect(await runCli(init.split(' '), newMachine)).toMatchObject({ exit: 0 });
    const { asked } = await recover((args) => runCli(args, newMachine), [], {
      'release-bank-1': () => writeFile(join(cwd, 'no-pod'), ''),
      'postgres-bank': async () => {
        await rm(join(cwd, 'no-pod'));
        for (const claim of claims) cleanUp.defer(await startOnVolume(getVolume(claim), network.server(claim)));
      },
      'additions-bank': async () => expect(await network.forks()).toEqual([]),
      'start-bank': async () => {
        network.start();
        cleanUp.defer(network.stop);
        await network.oneEvent();
      },
    });
    expect(asked).toEqual(['release-bank-1', 'postgres-bank', 'additions-bank', 'start-bank']);
    await network.stop();
  });
});
