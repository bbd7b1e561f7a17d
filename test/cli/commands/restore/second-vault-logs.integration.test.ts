import { randomUUID } from 'node:crypto';
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import { writeFakeBackrest } from '#test/support/postgres/fake-backrest.ts';
import { type RdsNetwork, startRdsNetwork } from '#test/support/restore/rds-network.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

const HOUR = 3_600_000;

describe('a run from the second vault, with an archived log', () => {
  let network: RdsNetwork;

  beforeAll(async () => {
    network = await startRdsNetwork();
    await network.backup('bank', network.clock.now - 2 * HOUR);
    await cp(join(network.folder, 'vault'), join(network.folder, 'second'), { recursive: true });
    await cp(join(network.folder, 'vault'), join(network.folder, 'copy'), { recursive: true });
    process.env['PATH'] = `${join(network.folder, 'bin')}:${process.env['PATH']}`;
  });
  afterAll(async () => network[Symbol.asyncDispose]());

  /** No server listens, so only the plan counts. */
  const planRun = async (
    args: readonly string[],
    { first = 'lost', hasLog = true, command = ['run', '--dry-run'], changes = {} },
  ) => {
    const { folder, clock } = network;
    await writeFakeBackrest(join(folder, 'bin'), {
      backups: hasLog ? [{ segment: '1:1', stop: clock.now - 24 * HOUR }] : [],
      segments: { '1:1': [], '1:2': [clock.now - HOUR] },
    });
    const pgbackrest = { stanza: 'bank', data: join(folder, 'data') };
    const postgres = { url: `postgres://canton@localhost/participant?host=${folder}`, pgbackrest };
    const config = {
      network: 'acme',
      vault: { folder: first },
      secondVault: { folder: './second' },
      encryption: 'none',
      signing: { keyFile: './signing-key.pem' },
      nodes: [{ name: 'bank', protocol: 'canton', components: { participant: { postgres } } }],
      ...changes,
    };
    await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify(config));
    const out = join(folder, randomUUID());
    const result = await network.cli(['restore', ...command, '--out', out, ...args]);
    return { out, ...result };
  };

  test.each([
    ['is named, and the first is lost', ['--vault', 'second'], 'lost'],
    ['is read by its address, beside the first', ['--vault', 'second'], 'vault'],
    ['is read so, and a time is given', ['--vault', 'second', '--at', 'latest'], 'vault'],
    ['is named with options for a backup', ['--vault', 'second', '--full', '--accept', 'unproven'], 'lost'],
  ])('restores by the log if the second vault %s', async (_, args, first) => {
    const { out, stderr } = await planRun(args, { first });
    expect(stderr).not.toContain('cannot be used with');
    const plan = NetworkPlan.parse(JSON.parse(await readFile(join(out, 'network.json'), 'utf8')));
    expect(plan.parts).toMatchObject([{ choice: { kind: 'time' } }]);
  });

  test.each([
    ['a run', ['run', '--dry-run'], 'copy'],
    ['a saved plan', ['plan'], 'copy'],
    ['a saved plan', ['plan'], 'second'],
    ['a saved plan with a time', ['plan', '--at', 'latest'], 'copy'],
  ])('%s restores by the log with %j and the vault %s', async (_, command, vault) => {
    const { out } = await planRun(['--vault', vault], { command });

    const plan = NetworkPlan.parse(JSON.parse(await readFile(join(out, 'network.json'), 'utf8')));
    expect(plan.parts).toMatchObject([{ choice: { kind: 'time' } }]);
    expect(plan.check).toContain(`--vault ${vault}`);
  });

  test.each([
    ['network', { network: 'other' }],
    ['signing key', { signing: { keyFile: './other-key.pem' } }],
  ])('the log of a config with another %s does not continue a named vault', async (_, changes) => {
    await writeFile(join(network.folder, 'other-key.pem'), generateKeys().privateKey, { mode: 0o600 });

    const { exit, stderr } = await planRun(['--vault', 'copy'], { command: ['plan', '--at', 'latest'], changes });

    expect({ exit, stderr }).toMatchObject({ exit: 2, stderr: expect.stringContaining('--vault cannot be used with') });
  });

  test('turns to the backup of a named vault if the log is lost too', async () => {
    const { stderr } = await planRun(['--vault', 'second'], { hasLog: false });
    expect(stderr).toContain('the recovery takes a backup, and not the transaction log');
  });
});
