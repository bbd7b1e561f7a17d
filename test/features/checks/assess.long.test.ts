import { cp, mkdir, rm } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { assessNetwork } from '#features/checks/assess.ts';
import { assessBeforeRestore } from '#features/checks/restore-plan.ts';
import { planBackups } from '#features/status/plan/plan.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { createCantonDatabases } from '../../support/checks/canton.ts';
import { backUpChain, findVaultFile } from '../../support/checks/faults.ts';
import { AWS_ACCOUNT, HOUR_MS, MINUTE_MS, openFakeSite, type Site } from '../../support/checks/site.ts';
import { serve, serveTcp } from '../../support/loopback.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import '../../support/no-pauses.ts';
import { describeWithPostgres } from '../../support/postgres.ts';

let site: Site;
beforeEach(async () => {
  site = await openFakeSite();
});
afterEach(() => site[Symbol.asyncDispose]());

/** What `status --check` answers, with the first node's answer at the top. */
async function ask(...options: string[]) {
  const { exit, json } = await site.cli('status', '--check', '--json', ...options);
  const assessment = Assessment.parse(json()['assessment']);
  return { exit, ...assessment, ...assessment.recovery[0] };
}

const about = (seconds: number) => expect.closeTo(seconds, -3);
const VAULT_ONLY = ['--vault', 'vault', '--public-key', 'public-key.pem'];

test('if a backup’s RDS snapshot is deleted, `status` falls back to the previous backup, if there is one', async () => {
  await site.backUpRds();
  site.shiftClock(5 * MINUTE_MS);
  await site.backUp('bank');
  const { snapshots } = site.rds.state;
  expect(await ask()).toMatchObject({ exit: 0, restorable: 'yes', backup: 'bank/2' });
  snapshots.delete([...snapshots.keys()].at(-1) ?? '');
  const reason = expect.stringMatching(/^bank\/2: the snapshot .* is missing/);
  expect(await ask()).toMatchObject({ exit: 1, restorable: 'yes', backup: 'bank/1', reason });
  const now = new Date((await site.load()).clock.now()).toISOString();
  expect((await site.cli('restore', 'plan', '--to', now, '--json')).stdout).toContain('"set":"bank/1"');
  site.rds.onCall(() => ({ code: 'AccessDenied' }));
  expect(await ask()).toMatchObject({ exit: 3, restorable: 'unknown' });
});

test('a node is reported as not restorable if its backup is of a database no longer in the config', async () => {
  await site.backUpRds();
  site.rds.addInstance('restored');
  await site.setNodes('{ name: bank, protocol: canton, components: { participant: { rds: restored } } }');
  const reason = expect.stringContaining('but the config names rds:instance:restored');
  expect(await ask()).toMatchObject({ exit: 1, restorable: 'no', reason });
});

test('status takes the previous backup’s age, and raises a clock alarm, if the newest is future-dated', async () => {
  const { node } = await site.backUpUsers();
  site.shiftClock(100 * HOUR_MS);
  await site.backUpNodes(node);
  site.shiftClock(-90 * HOUR_MS);
  const answer = await ask();
  expect(answer).toMatchObject({ exit: 1, backup: 'users/2', lossSeconds: about(10 * 3600) });
  expect(answer.findings.map(({ alarm }) => alarm)).toEqual(expect.arrayContaining(['CLOCK_WRONG', 'RPO_EXCEEDED']));
});

test('a chain is reported as not restorable if a block file of an earlier backup is missing', async () => {
  await (await backUpChain(site)).grow(12);
  expect(await ask()).toMatchObject({ exit: 0, restorable: 'yes', backup: 'consortium/2' });
  await rm(await findVaultFile(site, /-block-0*4-\d+.*\.rlp(\.gz|\.zst)?$/));
  expect(await ask()).toMatchObject({ exit: 1, restorable: 'no', reason: expect.stringContaining('block-4-7') });
});

test('`plan`, `doctor` and `status` use the chain backup schedule stored in the vault', async () => {
  const { node } = await backUpChain(site);
  await site.setNodes(node.replace('enabled: true', 'enabled: false'));
  await site.run('nodes', 'set', 'consortium', '--enable', '--times-a-day', '1');
  expect((await planBackups(await site.load())).chains).toMatchObject([{ everySeconds: 86_400 }]);
  expect((await site.cli('doctor', '--verbose')).stdout).toContain('the validators agree');
  expect(await ask()).toMatchObject({ exit: 0, maxLossSeconds: 1.5 * 86_400 });
});

test('if the signing key is lost, whether a node can be restored is unknown until a public key is given', async () => {
  await site.backUpUsers();
  await rm(site.resolve('signing-key.pem'));
  expect(await ask()).toMatchObject({ exit: 3, restorable: 'unknown', backup: 'users/1' });
  expect(await ask('--public-key', 'public-key.pem')).toMatchObject({ exit: 0, restorable: 'yes' });
});

test('`status --vault` needs no config, and passes only a vault that it has verified', async () => {
  await site.backUpUsers();
  await rm(site.resolve('ledgerhold.yaml'));
  const answer = await ask(...VAULT_ONLY);
  expect(answer).toMatchObject({ exit: 0, restorable: 'yes', backup: 'users/1' });
  const unchecked = answer.notChecked.map(({ id }) => id);
  expect(unchecked).toEqual(expect.arrayContaining(['schedule', 'second-vault', 'positions', 'kms-keys']));
  expect(unchecked).not.toContain('newest-backup');
  expect(await ask('--vault', 'vault')).toMatchObject({ exit: 3, restorable: 'unknown' });
  await mkdir(site.resolve('unmounted'));
  expect((await site.cli('status', '--check', '--vault', 'unmounted')).exit).not.toBe(0);
});

test('health checks skip an inaccessible off-site vault in another AWS account', async () => {
  await site.backUpRds();
  const s3 = site.keep(await serve((_, response) => response.writeHead(403).end()));
  process.env['AWS_ENDPOINT_URL_S3'] = s3.origin;
  const secondVault = "{ s3: { bucket: copies, account: '222222222222', region: eu-west-1 } }";
  await site.configure({ aws: `{ ${AWS_ACCOUNT} }`, secondVault });
  const { findings, notChecked } = await ask();
  expect(findings.map(({ id }) => id)).not.toContain('second-vault');
  expect(notChecked).toContainEqual(expect.objectContaining({ id: 'second-vault', subject: 'bank' }));
});

test('`restore plan` warns if the off-site vault has a newer backup, even of a disabled node', async () => {
  const { node } = await site.backUpUsers();
  await site.forget(async () => {
    await site.backUpNodes(node);
    await cp(site.resolve('vault'), site.resolve('second'), { recursive: true });
  });
  await site.configure({ secondVault: '{ folder: ./second }', nodes: `[${node.replace('{', '{ enabled: false,')}]` });
  expect((await site.cli('restore', 'plan', '--node', 'users')).stderr).toMatch(/warning.*second/i);
});

test('a health check that hangs is stopped at the deadline', async () => {
  await site.backUpUsers();
  const { port } = site.keep(await serveTcp(() => {}));
  const s3 = `{ bucket: copies, region: eu-central-1, endpoint: 'http://127.0.0.1:${port}' }`;
  await site.configure({ secondVault: `{ s3: ${s3} }` });
  const { notChecked } = await assessNetwork(await site.load(), { reach: ['config'], deadlineSeconds: 1 });
  expect(notChecked).toContainEqual(
    expect.objectContaining({
      id: 'second-vault',
      reason: expect.stringMatching(/^a check.* got no answer within 1 s$/),
    }),
  );
});

test('the health check before a restore reports "needs attention", and does not crash, if the config is gone', async () => {
  await site.backUpUsers();
  const ctx = await site.load();
  await rm(site.resolve('ledgerhold.yaml'));
  expect(await assessBeforeRestore(ctx, {})).toMatchObject({ needsAttention: true, findings: [] });
});

describeWithPostgres('a participant and its sequencer', () => {
  let server: ThrowawayPostgres;
  beforeAll(async () => {
    server = await startTestPostgres();
  });
  afterAll(() => server.stop());

  const backUp = (node: string, slot: string) => site.run('backup', '--node', node, '--slot', slot);

  async function backUpBoth() {
    const { bank, sync } = await createCantonDatabases(site, server);
    await site.setNodes(bank.toNode(), sync.toNode());
    await backUp('bank', 'first');
    await backUp('sync', 'first');
    return { bank, sync };
  }

  test('`status` calls a Canton participant’s backup restorable only once its sequencer’s backup is as recent', async () => {
    const { bank, sync } = await backUpBoth();
    await sync.moveTo(40);
    await bank.moveTo(30);
    await backUp('bank', 'second');
    expect(await ask()).toMatchObject({ exit: 0, restorable: 'yes', backup: 'bank/1' });
    await backUp('sync', 'second');
    expect(await ask()).toMatchObject({ exit: 0, restorable: 'yes', backup: 'bank/2' });
  });

  test('a Canton backup is reported as not restorable if it has events the network lacks, or is too old', async () => {
    const { bank, sync } = await backUpBoth();
    await sync.moveTo(5);
    expect(await ask()).toMatchObject({ exit: 1, restorable: 'no', reason: expect.stringContaining('ahead') });
    await Promise.all([bank.moveTo(30), sync.moveTo(40)]);
    expect(await ask()).toMatchObject({ exit: 0, restorable: 'yes' });
    await sync.query('CREATE TABLE sequencer_lower_bound AS SELECT 25000000::bigint AS ts');
    expect(await ask()).toMatchObject({ exit: 1, restorable: 'no', reason: expect.stringContaining('pruned') });
  });

  test('health checks report a node as not checked if its database credentials are missing', async () => {
    await backUpBoth();
    for (const name of ['PARTICIPANT_URL', 'SEQUENCER_URL']) delete site.env[name];
    const { exit, findings, notChecked } = await ask();
    expect(exit).toBe(0);
    expect(findings.filter(({ id }) => id !== 'confirmations')).toEqual([]);
    expect(notChecked).toContainEqual(expect.objectContaining({ id: 'replication', subject: 'sync' }));
  });
});
