import { beforeAll, describe, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { Result } from '#core/evidence/record.ts';
import { Fence, NodeName, toInstant } from '#core/names.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import { buildDrillRecord } from '#core/sets/drill.ts';
import { toSlot } from '#core/time/schedule.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { countBackupsByDay } from '#features/console/views/days.ts';
import { getRestoreKey } from '#vault/layout/layout.ts';
import { SETS } from '#vault/logs/manifest-log.ts';
import { readManifest, type StoredManifest } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { claimSlotLease, recordRefusalAsFailedLease } from '#vault/records/leases.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { addOpenRecovery } from '../../support/console/open-recovery.ts';
import { countViewersRequests, openToyConsole } from '../../support/console/service.ts';
import { buildToyVault, type ToyVault } from '../../support/console/toy-vault.ts';
import { listTimesUpTo, NETWORK, writeToyBackups } from '../../support/growth/long-histories.ts';
import { buildToyRun, createToySteps } from '../../support/sets/toy-sets.ts';

const NOW = new Date('2026-11-21T09:30:00Z');
const NODE = { node: 'validator-1' };
const getManifestKey = (seq: number) => `sets/validator-1/manifests/${String(seq).padStart(8, '0')}.json`;

let original: ToyVault;
beforeAll(async () => {
  original = await buildToyVault({ backups: 30, chainBackups: 22, members: 2, now: NOW });
});

async function openCopy(allowActions = false) {
  const toy = { ...original, vault: original.vault.copy() };
  return { ...toy, ...(await openToyConsole(toy, NOW, allowActions)) };
}

describe('the console’s views', () => {
  test('the console pages through the backups, newest first', async () => {
    const { read } = await openCopy();
    const first = await read('backups', NODE);
    expect(first).toMatchObject({ newer: null, older: 5 });
    expect(first.backups.map(({ seq }) => seq)).toEqual(Array.from({ length: 25 }, (_, n) => 30 - n));
    const second = await read('backups', { ...NODE, from: '5' });
    expect(second).toMatchObject({ newer: 30, older: null, backups: [5, 4, 3, 2, 1].map((seq) => ({ seq })) });
  });

  test('after a node has gone back, the Overview, the plan and the commands name the backup from before', async () => {
    const { read, vault, keys, clock, wait } = await openCopy();
    const drops = [{ component: 'participant', counter: 'ledger-end', from: '5000', to: '100' }];
    const about = { format: 'ledgerhold/rollback/1', ...NODE, n: 1, at: NOW.toISOString() };
    const fall = { ...about, seq: 28, manifest: '0'.repeat(64), drops };
    await vault.putOnce('rollbacks/validator-1/00000001.json', toCanonicalBytes(fall));

    const { steps } = await read('recovery', NODE);
    expect(new Set(steps.map(({ command }) => /--set (\S+)/.exec(command ?? '')?.[1]))).toEqual(
      new Set(['validator-1/28']),
    );
    const { recovery } = (await read('overview')).assessment;
    expect(recovery.find(({ node }) => node === NODE.node)).toMatchObject({
      backup: 'validator-1/28',
      lossSeconds: 7200,
      reason: expect.stringContaining('validator-1/30 was taken after validator-1 went back'),
    });
    expect((await read('steps', NODE)).summary[0]).toContain('restores validator-1/28,');

    const trust = await resolveTrustedKeys(vault, [keys.publicKey]);
    await recordResults({ vault, trust, network: NETWORK, signer: keys.signer, clock, by: 'verify' }, NODE.node, [
      { kind: 'damaged', seq: 28, file: 'participant.bin', text: 'it has changed' },
    ]);
    wait(120);
    const { assessment } = await read('overview');
    expect(assessment.recovery.find(({ node }) => node === NODE.node)?.backup).toBe('validator-1/27');
    expect(assessment.findings.find(({ alarm }) => alarm === 'NODE_WENT_BACK')?.remedy).toContain('validator-1/27');
    expect((await read('recovery', NODE)).steps[0]?.command).toContain('--set validator-1/27');
    expect((await read('steps', NODE)).summary[0]).toContain('restores validator-1/27,');
  });

  test('a backup whose node did not start in a test is not shown as good, until it passes a test itself', async () => {
    const { read, vault, keys, clock, wait } = await openCopy();
    const recordTest = async (seq: number, outcome: 'passed' | 'failed') => {
      const at = toInstant(clock.now());
      const steps = [{ name: 'start the node', milliseconds: 1, outcome, text: 'exit 1', kind: 'start' as const }];
      const manifest = (await readManifest(vault, NODE.node, seq)) as StoredManifest;
      await recordDrill(vault, keys.signer, buildDrillRecord(manifest, { startedAt: at, endedAt: at, steps }));
      wait(120);
    };
    const readRow = async () => (await read('overview')).assessment.recovery.find(({ node }) => node === NODE.node);
    const readState = async (seq: number) => (await read('backup', { ...NODE, seq })).read.state;

    await recordTest(28, 'passed');
    await recordTest(29, 'failed');
    await recordTest(30, 'failed');
    const restoreTested = { state: 'bad', backup: 'validator-1/30' };
    expect(await readRow()).toMatchObject({ restorable: 'unknown', restoreTested });
    expect(await readState(30)).toBe('bad');
    const { findings } = (await read('overview')).assessment;
    expect(findings.find(({ alarm }) => alarm === 'DRILL_FAILED')?.remedy).toContain('validator-1 --config FILE');

    await recordTest(30, 'passed');
    expect(await readRow()).toMatchObject({ restorable: 'yes', restoreTested: { state: 'good' } });
    expect([await readState(29), await readState(30)]).toEqual(['bad', 'never']);

    const trust = await resolveTrustedKeys(vault, [keys.publicKey]);
    await recordResults({ vault, trust, network: NETWORK, signer: keys.signer, clock, by: 'verify' }, NODE.node, [
      { kind: 'damaged', seq: 30, file: 'participant.bin', text: 'it has changed' },
    ]);
    wait(120);
    expect(await readRow()).toMatchObject({ backup: 'validator-1/29', restorable: 'unknown' });
  });

  test('a report’s file is named after the last day of its period', async () => {
    const { read } = await openCopy();
    const { html } = await read('report', { from: '2026-11-19', to: '2026-11-20' });
    expect(html.name).toBe('report-2026-11-19-2026-11-20.html');
  });

  test('an address with a word in place of a backup’s number is explained', async () => {
    const { read } = await openCopy();
    await expect(read('backup', { ...NODE, seq: 'x' })).rejects.toThrow(
      'the backup’s number is not valid: write a number',
    );
  });

  test('the console lists the newest files of a chain, and can download all of them', async () => {
    const { read } = await openCopy();
    const chain = await read('chain', { node: 'settlement' });
    expect(chain).toMatchObject({ head: { number: 21 }, more: 80, evidence: { answers: [{ outcome: 'agrees' }] } });
    expect(chain.files.map(({ first }) => first)).toEqual(Array.from({ length: 20 }, (_, n) => 21 - n));
    const { text } = await read('history', { node: 'settlement', format: 'kaleido' });
    expect(JSON.parse(text).history).toHaveLength(22);
  });

  test('the console shows a run in progress, and its backup as soon as it finishes', async () => {
    const { service, read, wait, clock, vault, keys } = await openCopy();
    const steps = createToySteps(
      { vault, keys, now: clock.now },
      buildToyRun('live', { node: NodeName.parse('validator-1') }),
    );
    await read('backups', NODE);
    await steps.claim();
    await steps.capture(Fence.parse(1));
    wait(5);
    const { run } = (await service.readState()).nodes[0]!;
    expect(run?.captures).toMatchObject([
      { component: 'app', reading: { counters: [{ value: '5' }] } },
      { component: 'ledger', reading: { counters: [{ value: '7' }] } },
    ]);
    await steps.seal();
    wait(2);
    expect((await service.readState()).nodes[0]).toMatchObject({ newest: 31, run: null });
    expect((await read('backups', NODE)).backups[0]).toMatchObject({ id: 'validator-1/31', slot: 'live' });
  });

  test('the console counts the failed runs of each day, also those that later backups have followed', async () => {
    const { read, wait, vault, keys } = await openCopy();
    const readFailures = async () => (await read('days'))[0]?.days.slice(-3).map(({ failures }) => failures);
    expect(await readFailures()).toEqual([0, 0, 0]);
    for (const at of ['2026-11-19T03:10:00Z', '2026-11-19T07:10:00Z', '2026-11-21T09:10:00Z']) {
      const ports = { vault, clock: { now: () => new Date(at) }, isHolderGone: () => true };
      const slot = { ...NODE, slot: toSlot(new Date(at)) };
      await recordRefusalAsFailedLease(ports, SETS, 'test', slot, { name: 'WrongPassword', message: 'no' });
    }
    await writeToyBackups({ vault, keys, ...NODE }, listTimesUpTo(new Date(NOW.getTime() + 60_000), 9, 0.001));
    wait(3600);
    expect(await readFailures()).toEqual([2, 0, 1]);
  });

  test('the console counts a killed run as failed once its lease has expired', async () => {
    const { read, wait, vault } = await openCopy();
    const readFailures = async () => (await read('days'))[0]?.days.at(-1)?.failures;
    const ports = { vault, clock: { now: () => NOW }, isHolderGone: () => false };
    await claimSlotLease(ports, SETS, 'elsewhere', { ...NODE, slot: toSlot(new Date(NOW.getTime() - 60_000)) });
    expect(await readFailures()).toBe(0);
    wait(3600);
    expect(await readFailures()).toBe(1);
  });

  test('the web console counts backups per day by reading fewer than 350 of 10,000 manifests', async () => {
    const read = new Set<number>();
    const days = await countBackupsByDay(10_000, NOW, async (seq) => {
      read.add(seq);
      return new Date(NOW.getTime() - (10_000 - seq) * 300_000).toISOString().slice(0, 10);
    });
    expect(days.map(({ backups }) => backups)).toEqual([...Array.from({ length: 29 }, () => 288), 115]);
    expect(days.at(-1)?.day).toBe('2026-11-21');
    expect(read.size).toBeLessThan(350);
  });
});

describe('downloading a chain file', () => {
  async function openFirstFile() {
    const opened = await openCopy();
    const { name, seq } = (await opened.read('chain', { node: 'settlement' })).files[0]!;
    const download = async () => {
      const { body } = await opened.service.openChainFile({ node: 'settlement', seq, name });
      return Buffer.concat(await Array.fromAsync(body));
    };
    return { ...opened, download, key: `chain/settlement/${name}` };
  }

  test('the console downloads a file of exported blocks as stored, unless it has changed or is missing', async () => {
    const { vault, key, download } = await openFirstFile();
    expect(await download()).toEqual(Buffer.from(vault.objects.get(key)!));
    vault.overwrite(key, vault.objects.get(key)!.toReversed());
    await expect(download()).rejects.toThrow(/has changed since it was stored/);
    await vault.remove(key);
    await expect(download()).rejects.toThrow(/has no object/);
  });

  test('the console refuses to download exported blocks if their manifest’s signature is invalid', async () => {
    const { vault, download } = await openFirstFile();
    for (const key of vault.objects.keys()) if (/^chain.*\.sig$/.test(key)) vault.overwrite(key, Buffer.from('forged'));
    await expect(download()).rejects.toThrow(/not signed/);
  });
});

describe('verification results', () => {
  const record = ({ vault, keys, clock }: Awaited<ReturnType<typeof openCopy>>, results: readonly Result[]) =>
    resolveTrustedKeys(vault, [keys.publicKey]).then((trust) =>
      recordResults({ vault, trust, network: NETWORK, signer: keys.signer, clock, by: 'verify' }, NODE.node, results),
    );

  test('the console shows each backup’s last verification result, and marks an old success as stale', async () => {
    const opened = await openCopy();
    const { read, wait } = opened;
    await record(opened, [
      { kind: 'read', seq: 29, files: [] },
      { kind: 'damaged', seq: 30, file: 'participant.bin', text: 'it has changed' },
    ]);
    const readStates = async () =>
      (await read('backups', NODE)).backups.slice(0, 3).map((each) => 'read' in each && each.read.state);
    expect(await readStates()).toEqual(['bad', 'good', 'never']);
    const { recovery, findings } = (await read('overview')).assessment;
    expect(recovery[0]).toMatchObject({ backup: 'validator-1/29', read: { state: 'good' } });
    expect(findings.find(({ id }) => id === 'damage')?.remedy).toContain('`ledgerhold verify --all --config FILE`');
    wait(8 * 86_400);
    expect(await readStates()).toEqual(['bad', 'stale', 'never']);
  });

  test('the console tells the user if it cannot save a backup’s verification result', async () => {
    const { service, read } = await openCopy(true);
    service.startAction({ kind: 'verify', backup: 'validator-1/30' });
    await service.waitUntilIdle();
    expect((await service.readState()).jobs[0]?.outcome?.details).toEqual([
      expect.stringMatching(/is not recorded: .*`ledgerhold verify` with/),
    ]);
    expect((await read('backup', { ...NODE, seq: 30 })).read.state).toBe('never');
  });
});

describe('a vault with problems', () => {
  test('in the console, an empty vault is shown as empty', async () => {
    const { service } = await openToyConsole({ ...original, vault: new CountingVault() }, NOW);
    expect(await service.readState()).toMatchObject({ fault: { kind: 'empty' }, nodes: [] });
  });

  test.each([
    ['damaged', 'format.json', '{'],
    ['newer', 'format.json', '{"format":"ledgerhold/vault/2"}'],
    ['newer', 'format-2.json', '{}'],
  ])('the console reports the vault’s format as %s if the file %s contains %s', async (kind, key, text) => {
    const { service, vault } = await openCopy();
    vault.overwrite(key, Buffer.from(text));
    expect((await service.readState()).fault?.kind).toBe(kind);
  });

  test('the console shows a vault as damaged if its format version file is missing', async () => {
    const { service, vault } = await openCopy();
    await vault.remove('format.json');
    expect((await service.readState()).fault?.kind).toBe('damaged');
  });

  test('the console shows a vault outage at the next poll instead of serving cached data', async () => {
    const { service, read, wait, vault } = await openCopy();
    await read('overview');
    const fail = () => {
      throw new VaultUnavailable('https://user:hunter2@s3.internal does not answer', 'Check the network.');
    };
    Object.assign(vault, { read: fail, stat: fail, list: fail });
    wait(5);
    expect((await service.readState()).fault).toMatchObject({
      kind: 'unreachable',
      message: 'https://***@s3.internal does not answer',
    });
    await expect(read('overview')).rejects.toThrow(VaultUnavailable);
  });

  test('the console reports a corrupt restore test result as unreadable', async () => {
    const { read, vault } = await openCopy();
    vault.overwrite('drills/validator-1/00000001.json', Buffer.from('{'));
    expect((await read('recovery', NODE)).unreadable).toHaveLength(1);
  });

  test('the web console’s list of backups shows which ones are damaged', async () => {
    const { read, vault } = await openCopy();
    const edit = (seq: number, from: string, to: string) =>
      vault.overwrite(
        getManifestKey(seq),
        Buffer.from(
          Buffer.from(vault.objects.get(getManifestKey(seq))!)
            .toString()
            .replace(from, to),
        ),
      );
    edit(30, '{', '[');
    edit(29, 'manifest/1', 'manifest/2');
    edit(28, '"schedule"', '"manual"');
    await vault.remove(getManifestKey(27));
    expect((await read('backups', NODE)).backups.slice(0, 5)).toMatchObject([
      { problem: { name: 'NotADocument' } },
      { problem: { name: 'UnknownFormat' } },
      { signature: 'missing' },
      { problem: { name: 'NoSuchKey' } },
      { signature: 'good' },
    ]);
    expect((await read('overview')).assessment.needsAttention).toBe(true);
  });
});

describe('polling an unchanged bucket', () => {
  async function countPolls(toy: ToyVault) {
    const { service, read, wait } = await openToyConsole(toy, NOW);
    const poll = async () => {
      wait(5);
      await Promise.all([service.readState(), read('overview'), read('days'), read('backups', NODE), read('members')]);
    };
    await poll();
    return toy.vault.count(poll);
  }

  test('twenty console viewers cause no more S3 requests than one', async () => {
    const count = (viewers: number) =>
      countViewersRequests({ ...original, vault: original.vault.copy() }, NOW, viewers);
    expect(await count(20)).toBeLessThanOrEqual(await count(1));
  });

  test('refreshing the web console needs about as few vault requests after 150 more backups', async () => {
    const small = await countPolls({ ...original, vault: original.vault.copy() });
    const vault = original.vault.copy();
    const later = Array.from({ length: 150 }, (_, n) => new Date(NOW.getTime() + (n + 1) * 1000));
    await writeToyBackups({ vault, keys: original.keys, node: 'validator-1' }, later);
    expect(await countPolls({ ...original, vault })).toBeLessThanOrEqual(small + 2);
    expect(small).toBeLessThan(30);
  });
});

describe('an open recovery', () => {
  async function openRecovery(state: RunRecord['state']) {
    const copy = await openCopy();
    return { ...copy, ...(await addOpenRecovery(copy, state, NOW)) };
  }

  test('the console shows its steps, what it waits for and its command, and no finished restore', async () => {
    const { read, wait, append, run } = await openRecovery('stopped');
    expect(await read('recovery', NODE)).toMatchObject({
      restores: [],
      open: {
        state: 'waiting',
        isVerified: true,
        needsConfirmation: true,
        command: 'ledgerhold restore run --node validator-1 --done keys --fenced --vault vault',
        steps: [
          { title: 'Stop the node', outcome: 'confirmed', isOpen: false },
          { title: 'Restore the data', outcome: 'ran' },
          { title: 'Add keys', outcome: null, isOpen: true },
          { title: 'Start the node', outcome: null, isOpen: false },
        ],
      },
    });
    await append({ act: 'run', run: { ...run, turn: 2, state: 'finished' } });
    wait(3600);
    expect(await read('recovery', NODE)).toMatchObject({ open: null, restores: [{ isUndone: false }] });
  });

  test('the console calls it stalled if its command records nothing', async () => {
    const { read, wait } = await openRecovery('running');
    expect((await read('recovery', NODE)).open).toMatchObject({ state: 'running', needsConfirmation: false });
    wait(2 * 3600);
    expect((await read('recovery', NODE)).open).toMatchObject({ state: 'stalled' });
  });

  test('the console names a damaged record, and shows the rest', async () => {
    const { read, vault } = await openRecovery('stopped');
    const key = getRestoreKey(NODE.node, 3);
    await vault.putOnce(key, Buffer.from('{"act":'));
    expect(await read('recovery', NODE)).toMatchObject({ unreadable: [key], open: { state: 'waiting' } });
  });
});
