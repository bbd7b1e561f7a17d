import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { splitShellWords } from '#io/process/shell-words.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../support/cli/cli.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { recover } from '../support/restore/recover.ts';
import { startToySynchronizer, type ToyRole, type ToySynchronizer } from '../support/restore/toy-synchronizer.ts';

const postgres = (role: ToyRole) => `${role}: { postgres: { url: { env: ${role.toUpperCase()} } } }`;

describeWithPostgres('a running synchronizer loses databases, and is restored from a plan', () => {
  let network: ToySynchronizer;
  let folder = '';
  let env: Record<string, string | undefined>;

  beforeAll(async () => {
    network = await startToySynchronizer();
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-lost-'));
    const { identity, recipient } = await generateAgeIdentity();
    await writeFile(join(folder, 'identity.txt'), identity);
    await writeFile(join(folder, 'public-key.pem'), await generateSigningKeyFile(join(folder, 'signing-key.pem')));
    const yaml = `network: acme
vault: { folder: ./vault }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: sync, protocol: canton, components: { ${postgres('mediator')}, ${postgres('sequencer')} } }
  - { name: bank, protocol: canton, components: { ${postgres('app')}, ${postgres('participant')} } }
`;
    await writeFile(join(folder, 'ledgerhold.yaml'), yaml);
    const urls = (['app', 'participant', 'mediator', 'sequencer'] as const).map((role) => [
      role.toUpperCase(),
      network.url(role),
    ]);
    env = { ...process.env, ...Object.fromEntries(urls) };
    network.start();
  });
  afterAll(async () => {
    await network.stop();
    await network.end();
    await rm(folder, { recursive: true });
  });

  const cli = async (...args: string[]) => {
    const { exit, stderr, json } = await runCli([...args, '--json'], { cwd: folder, env });
    return { exit, stderr, json: json() };
  };
  const backup = async (node: string) => {
    await network.oneEvent();
    expect(await cli('backup', '--node', node)).toMatchObject({ exit: 0 });
  };

  /** The old databases that the newest restores have kept. */
  let kept: string[] = [];

  /** Loses databases, restores by plan, and lets the network go on. Resolves to the state that each part was given. */
  async function disaster(lost: readonly string[], databases: readonly ToyRole[]): Promise<Record<string, string>> {
    await network.oneEvent();
    await network.stop();
    for (const role of databases) await network.lose(role);
    const planned = await cli('restore', 'plan', '--lost', ...lost, '--identity', 'identity.txt');
    expect(planned).toMatchObject({ exit: 0, json: { code: 'PLANNED' } });
    const { folder: plans, plan } = planned.json as { folder: string; plan: NetworkPlan };
    const check = () => cli('restore', 'check', join(plans, 'network.json'));
    expect(await check()).toMatchObject({ exit: 3 });
    kept = [];
    for (const { file } of plan.restores) {
      const applied = await cli('restore', 'apply', join(plans, file), '--fenced', '--identity', 'identity.txt');
      expect(applied).toMatchObject({ exit: 0, json: { code: 'RESTORED' } });
      // A set can have the marks of earlier restores; they must not come back.
      expect(JSON.stringify(applied.json)).not.toContain('restore-mark');
      kept.push(...(applied.json['databases'] as { keptAs: string | null }[]).flatMap(({ keptAs }) => keptAs ?? []));
    }
    const { exit, json } = await check();
    expect({ exit, json }).toMatchObject({ exit: 0, json: { code: 'FITS', forks: [] } });
    // The participant has just come back, so it has not seen what came after its stop.
    expect(json['waits']).toEqual(plan.waits.map((wait) => expect.objectContaining({ ...wait, isOver: false })));
    expect(plan.waits.map(({ id }) => id)).toEqual(['events-processed', 'later-timestamp']);
    expect(await network.forks()).toEqual([]);
    network.start();
    await network.oneEvent();
    return Object.fromEntries(
      plan.parts.map(({ node, component, choice }) => [
        `${node}/${component}`,
        choice.kind === 'set' ? choice.set : choice.kind,
      ]),
    );
  }

  test('restoring a lost Canton participant also rolls back its app if the app has newer data', async () => {
    await backup('bank');
    const all = ['restore', 'plan', '--lost', 'sync', 'bank', '--out', 'repaired'];
    expect(await cli(...all)).toMatchObject({ exit: 5, json: { code: 'REPAIR_NEEDED', folder: null } });
    const planned = await cli(...all, '--with-repairs');
    expect(planned).toMatchObject({ exit: 0, json: { plan: { restores: [{ set: 'bank/1' }] } } });
    expect(JSON.stringify(planned.json)).toContain('set up a new synchronizer');
    for (const node of ['sync', 'bank']) await backup(node);
    expect(await disaster(['bank/participant'], ['participant'])).toEqual({
      'sync/mediator': 'stay',
      'sync/sequencer': 'stay',
      'bank/app': 'bank/2',
      'bank/participant': 'bank/2',
    });
  });

  test('restoring a lost Canton sequencer also rolls back the nodes that have newer events', async () => {
    await backup('sync');
    await backup('bank');
    // It is damaged, and still there.
    expect(await disaster(['sync/sequencer'], [])).toEqual({
      'sync/mediator': 'sync/2',
      'sync/sequencer': 'sync/2',
      'bank/app': 'bank/2',
      'bank/participant': 'bank/2',
    });
  });

  test('a Canton node is restored from an older backup if its newest has events that the network lost', async () => {
    expect(kept).toHaveLength(4);
    expect(await cli('restore', 'remove', ...kept)).toMatchObject({ exit: 0 });
    expect(await disaster(['bank'], ['app', 'participant'])).toMatchObject({
      'sync/sequencer': 'stay',
      'bank/app': 'bank/2',
      'bank/participant': 'bank/2',
    });
  });

  test('restoring one Canton node is refused until the nodes that would be ahead of it are restored too', async () => {
    for (const node of ['bank', 'sync']) await backup(node);
    await network.oneEvent();
    await network.stop();
    const planned = await cli('restore', 'plan', '--node', 'sync', '--out', 'alone.json');
    const misfit = expect.stringMatching(/^sync\/sequencer: it is .* s behind bank\/participant$/);
    expect(planned).toMatchObject({ exit: 0, json: { code: 'PLANNED', misfits: [misfit] } });
    for (const how of ['--fenced', '--dry-run']) {
      const refused = await cli('restore', 'apply', 'alone.json', how, '--identity', 'identity.txt');
      expect(refused).toMatchObject({ exit: 5, json: { code: 'NETWORK_WOULD_FORK' } });
    }
    expect(await network.forks()).toEqual([]);
    const bank = await cli('restore', 'plan', '--node', 'bank', '--out', 'older.json');
    expect(bank).toMatchObject({ exit: 0, json: { misfits: [] } });
    for (const file of ['older.json', 'alone.json']) {
      const applied = await cli('restore', 'apply', file, '--fenced', '--identity', 'identity.txt');
      expect(applied).toMatchObject({ exit: 0, json: { code: 'RESTORED' } });
    }
    expect(await network.forks()).toEqual([]);
    const undone = await cli('restore', 'apply', 'older.json', '--fenced', '--undo');
    expect(undone).toMatchObject({ exit: 0, json: { code: 'UNDONE', forks: [expect.stringContaining('ahead of')] } });
    expect(await network.forks()).not.toEqual([]);
    expect(await cli('restore', 'apply', 'alone.json', '--fenced', '--undo')).toMatchObject({
      exit: 0,
      json: { code: 'UNDONE', forks: [] },
    });
    expect(await network.forks()).toEqual([]);
    for (const file of ['older.json', 'alone.json']) {
      expect(await cli('restore', 'apply', file, '--fenced', '--identity', 'identity.txt')).toMatchObject({ exit: 0 });
    }
    // It runs again, so the set is behind now; but nothing is left to restore.
    network.start();
    await network.oneEvent();
    expect(await cli('restore', 'apply', 'alone.json', '--fenced', '--identity', 'identity.txt')).toMatchObject({
      exit: 0,
    });
  });

  test('after losing all four databases, a Canton network is restored from each node’s newest backup', async () => {
    await backup('bank');
    await backup('sync');
    await backup('bank');
    expect(await disaster(['sync', 'bank'], ['app', 'participant', 'mediator', 'sequencer'])).toEqual({
      'sync/mediator': 'sync/4',
      'sync/sequencer': 'sync/4',
      'bank/app': 'bank/5',
      'bank/participant': 'bank/5',
    });
  });

  test('`restore plan` writes a runbook and a plan file for each affected node', async () => {
    const planned = await runCli(['restore', 'plan', '--lost', 'sync/sequencer', '--out', 'plans'], {
      cwd: folder,
      env,
    });
    const [stop, apply, check, start] = [
      'Stop sync',
      'ledgerhold restore apply plans/sync-4.json --fenced',
      'ledgerhold restore check plans/network.json',
      'Start sync',
    ].map((text) => planned.stdout.indexOf(text));
    expect([stop, apply, check, start]).toEqual([stop, apply, check, start].toSorted((a = 0, b = 0) => a - b));
    expect(stop).toBeGreaterThan(0);
    expect(planned.stdout).toMatch(/bank\/participant +survives, but goes back to bank\/5/);
    expect(planned.stdout).toMatch(/bank\/participant as it is: it is \d+\.\d+ s ahead of sync\/sequencer of sync\/4/);
    expect((await readdir(join(folder, 'plans'))).toSorted()).toEqual([
      'bank-5.json',
      'network.json',
      'runbook.md',
      'sync-4.json',
    ]);
    const runbook = await readFile(join(folder, 'plans/runbook.md'), 'utf8');
    expect(runbook).toContain('ledgerhold restore apply plans/bank-5.json --fenced');
    expect(runbook).toContain('ledgerhold restore run plans/network.json');
  });

  test.each([
    [['--lost', 'syn'], 2, 'USAGE_ERROR'],
    [['--lost', 'bank', '--set', '3'], 2, 'USAGE_ERROR'],
    [['--lost', 'bank', '--out', 'vault'], 2, 'USAGE_ERROR'],
    [['--lost', 'sync/sequencer', '--vault', 'empty', '--public-key', 'public-key.pem'], 5, 'REPAIR_NEEDED'],
  ])('`restore plan` with the unusable options %j exits with %i, and writes nothing', async (args, exit, code) => {
    const before = await readdir(folder);
    expect(await cli('restore', 'plan', ...args)).toMatchObject({ exit, json: { code } });
    expect(await readdir(folder)).toEqual(before);
  });

  test('restore check does not mistake a half-finished restore for a complete one', async () => {
    await network.stop();
    await network.lose('sequencer');
    expect(await cli('restore', 'apply', 'plans/sync-4.json', '--fenced', '--identity', 'identity.txt')).toMatchObject({
      exit: 0,
    });
    const half = await cli('restore', 'check', 'plans/network.json');
    expect(half).toMatchObject({ exit: 1, json: { code: 'FORKED' } });
    expect(half.json['forks']).toEqual([
      expect.stringMatching(/^bank\/participant: it is .* s ahead of sync\/sequencer$/),
    ]);
    expect(await network.forks()).not.toEqual([]);
  });

  test('`restore plan` fails if it cannot read the latest ledger event of a database that was not lost', async () => {
    await network.lose('participant');
    expect(await cli('restore', 'plan', '--lost', 'sync')).toMatchObject({
      exit: 3,
      json: { code: 'POSITION_UNREAD' },
    });
  });

  test('the whole network comes back from the recovery page and the key, after the loss of our machine too', async () => {
    await cli('init', '--page');
    const page = await readFile(join(folder, 'ledgerhold-recovery.txt'), 'utf8');
    for (const role of ['app', 'mediator', 'sequencer'] as const) await network.lose(role);
    for (const name of await readdir(folder))
      if (!['vault', 'identity.txt'].includes(name)) await rm(join(folder, name), { recursive: true });
    const [init = ''] = page.match(/(?<=^ {2}ledgerhold ).*/m) ?? [];
    expect(await cli(...splitShellWords(init))).toMatchObject({ exit: 0 });
    expect(page).toContain('--lost');
    const run = (args: string[]) => runCli(args, { cwd: folder, env });
    const { nodes } = await recover(run, ['--lost', 'sync', 'bank', '--identity', 'identity.txt'], {
      'outside-members': () => {},
      'start-sync': async () => {
        // The positions fit, but no node is up yet.
        expect(await cli('backup', '--node', 'bank')).toMatchObject({ json: { code: 'RESTORE_UNFINISHED' } });
        expect(await network.forks()).toEqual([]);
        network.start();
        await network.oneEvent();
      },
      'additions-sync': () => {},
      'additions-bank': () => {},
    });
    expect(nodes).toEqual(['sync', 'bank']);
    const { json } = await cli('status');
    expect(json['assessment']).toMatchObject({ recovery: [{ backup: 'sync/5' }, { backup: 'bank/7' }] });
  });
});
