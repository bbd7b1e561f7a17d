import { beforeEach, describe, expect, test } from '@jest/globals';
import { toAssessment } from '#core/checks/assessment.ts';
import { NetworkName, NodeName, Sha256, toInstant } from '#core/names.ts';
import { assertNoUnchosenFall } from '#features/restore/plan/falls.ts';
import { canton } from '#protocols/canton/canton.ts';
import { createInspector } from '#vault/checks/inspect.ts';
import { createVaultCheckJobs } from '#vault/checks/node-checks.ts';
import { runCheckJob } from '#vault/checks/run.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { findLastSeen } from '#vault/sets/last-seen.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { runTimedBackup, type TimedBackup } from '../../support/sets/timed-backup.ts';
import { buildReading, generateKeys } from '../../support/sets/toy-sets.ts';

const MINUTE = 60_000;
const FIRST = Date.parse('2026-11-01T00:00:00.400Z');
const SECOND = FIRST + 240 * MINUTE;
const THIRD = SECOND + 240 * MINUTE;
const ARCHIVED = { systemId: '7' };
const COMMAND = 'Run `ledgerhold restore run --node bank --at 2026-11-01T00:00:01Z`.';

const keys = generateKeys();
let vault: MemoryVault;
beforeEach(() => {
  vault = new MemoryVault();
});

function backUp(at: number, ledgerEnd: number, changes: Partial<TimedBackup> = {}) {
  const readings = { participant: buildReading('participant', 'ledger-end', ledgerEnd) };
  return runTimedBackup({ vault, keys }, { at, readings, notes: { participant: ARCHIVED }, ...changes });
}

describe('the last backup that saw a database', () => {
  const findAt = async (time: number) => {
    const seen = await findLastSeen(vault, { node: 'bank', component: 'participant' }, time);
    return seen && { seq: seen.backup.seq, at: new Date(seen.at).toISOString() };
  };

  test('counts from the end of its capture although it is sealed later, and gives the time of its reading', async () => {
    for (const at of [FIRST, SECOND, THIRD]) await backUp(at, 100);

    expect(await findAt(SECOND + 10 * MINUTE)).toEqual({ seq: 2, at: '2026-11-01T04:00:01.000Z' });
    expect(await findAt(SECOND + 9 * MINUTE)).toMatchObject({ seq: 1 });
    expect(await findAt(FIRST + 10 * MINUTE)).toMatchObject({ seq: 1 });
    expect(await findAt(FIRST)).toBeUndefined();
  });

  test('gives the end of a base backup, and is not compared with that time itself', async () => {
    const reference = { stanza: 'main', repo: 1, label: 'F', data: '/d', database: 'p', user: 'u', bytes: 1 };
    await backUp(FIRST, 100, { notes: { participant: { pgbackrest: JSON.stringify(reference) } } });

    expect(await findAt(SECOND)).toEqual({ seq: 1, at: '2026-11-01T00:10:01.000Z' });
    expect(await findAt(Date.parse('2026-11-01T00:10:01Z'))).toBeUndefined();
  });

  test('is none that a recorded restore has given up', async () => {
    for (const at of [FIRST, SECOND]) await backUp(at, 100);
    await appendRestoreEntry(vault, keys.signer, {
      network: NetworkName.parse('toy-net'),
      node: NodeName.parse('bank'),
      plan: Sha256.parse('0'.repeat(64)),
      at: toInstant(new Date(THIRD)),
      user: 'ann',
      by: 'ann',
      act: 'restored',
      set: 'bank/1',
      databases: [{ component: 'participant', database: 'p', keptAs: null }],
    });

    expect(await findAt(THIRD + MINUTE)).toMatchObject({ seq: 1 });
  });
});

describe('the page, which like the watchdog has no config,', () => {
  async function listRemedies(lookupProtocol = () => canton) {
    const schedule = { enabled: true, everySeconds: 14_400, timeZone: 'UTC', isOnAws: true };
    const node = { name: 'bank', kind: 'sets', schedule } as const;
    const now = new Date(THIRD);
    const inspector = createInspector([node], {
      vault,
      now,
      network: 'toy-net',
      lookupProtocol,
      readTrust: () => resolveTrustedKeys(vault, [keys.publicKey]),
      verifySnapshots: async () => [],
      inspectSecret: async () => ({}),
    });
    const options = { clock: { now: () => now }, timeoutSeconds: 600 };
    const results = await Promise.all(createVaultCheckJobs(node, inspector).map((job) => runCheckJob(job, options)));
    const { findings } = toAssessment({ now, results, skipped: [], recovery: [] });
    return findings.filter(({ alarm }) => alarm === 'NODE_WENT_BACK').map(({ remedy }) => remedy);
  }

  test('has the command with the time for a lost database', async () => {
    await backUp(FIRST, 100);
    await backUp(SECOND, 100, { findsEmptyDatabase: true });
    expect(await listRemedies()).toEqual([expect.stringContaining(COMMAND)]);
  });

  test('has the command of the refusal for a fall', async () => {
    await backUp(FIRST, 5000);
    await backUp(SECOND, 100);
    expect(await listRemedies()).toEqual([expect.stringContaining(COMMAND)]);

    const state = { node: 'bank', times: new Map([['participant', THIRD]]) };
    await expect(assertNoUnchosenFall(vault, {}, state)).rejects.toMatchObject({
      remedy: expect.stringContaining(COMMAND),
    });
  });

  test('names the node with --lost if another of its databases has no log', async () => {
    const readings = {
      app: buildReading('app', 'ingested-offset', 1),
      participant: buildReading('participant', 'ledger-end', 100),
    };
    await backUp(FIRST, 100, { readings });
    await backUp(SECOND, 100, { readings, findsEmptyDatabase: true });
    expect(await listRemedies()).toEqual([expect.stringContaining(COMMAND.replace('--node', '--lost'))]);
  });

  test.each([
    [{ findsEmptyDatabase: true }, 'Run `ledgerhold restore run --node bank`.'],
    [{}, '`ledgerhold restore plan --set bank/1`'],
  ])('leads to the backup if the database has no log: %j', async (changes, command) => {
    await backUp(FIRST, 5000, { notes: {} });
    await backUp(SECOND, 100, { notes: {}, ...changes });
    expect(await listRemedies()).toEqual([expect.stringContaining(command)]);
  });

  test('leads to the backup if the ledger is not restored to points in time', async () => {
    await backUp(FIRST, 5000);
    await backUp(SECOND, 100);
    expect(await listRemedies(() => ({ ...canton, laws: [] }))).toEqual([expect.not.stringContaining('--at')]);
  });

  test('is not sent for an empty database at another address', async () => {
    await backUp(FIRST, 100);
    await backUp(SECOND, 100, { findsEmptyDatabase: true, host: 'other' });
    expect(await listRemedies()).toEqual([]);
  });
});
