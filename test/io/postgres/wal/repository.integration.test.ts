import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { assertBackupWithinLog, createRepositoryJanitor } from '#io/postgres/wal/repository.ts';

let folder = '';
beforeEach(async () => void (folder = await mkdtemp(join(tmpdir(), 'ledgerhold-repository-'))));
afterEach(() => rm(folder, { recursive: true }));

/** Has one line for each backup. Like pgBackRest, it expires a backup with those that depend on it. */
const SCRIPT = `cd "$1"; shift
case "$*" in
  *info) printf '[{"status":{"code":0,"message":"ok"},"db":[{"id":1,"system-id":1}],"backup":[%s]}]' "$(paste -sd, backups)" ;;
  *backup/db/*) [ -e "emptied-\${7##*/}" ] && echo '{"bundle":{}}' || echo '{"backup.manifest":{}}' ;;
  *repo-ls*) echo '{"F1":{},"I1":{},"I2":{},"F2":{}}' ;;
  *expire) label=\${4#--set=}; grep -v "\\"$label\\"" backups > rest; mv rest backups ;;
esac`;

async function createRepository(references: Record<string, string[]>, foreign = '') {
  const lines = Object.entries(references).map(([label, reference], index, all) => ({
    label,
    prior: reference.length === 0 ? null : all[index - 1]?.[0],
    reference,
    type: reference.length === 0 ? 'full' : 'incr',
    annotation: label === foreign ? undefined : { ledgerhold: 'acme/bank/manual/1' },
    info: { size: 1, repository: { delta: 1 } },
    timestamp: { stop: 1 },
  }));
  await writeFile(join(folder, 'backups'), lines.map((each) => `${JSON.stringify(each)}\n`).join(''));
  const repository = { stanza: 'db', repo: 1, via: ['sh', '-c', SCRIPT, 'sh', folder] };
  const janitor = createRepositoryJanitor('acme', repository, { environment: process.env });
  const { snapshots } = await janitor.list('bank');
  return {
    snapshots,
    remove: async (label: string) => Promise.all(snapshots.filter(({ id }) => id.endsWith(label)).map(janitor.remove)),
    listLabels: async () => (await readFile(join(folder, 'backups'), 'utf8')).match(/(?<="label":")\w+/g),
  };
}

const CHAINS = { F1: [], I1: ['F1'], I2: ['F1', 'I1'], F2: [] };

test('a pgBackRest backup is kept until all backups that depend on it have expired', async () => {
  const { remove, listLabels } = await createRepository(CHAINS);
  expect([await remove('F1'), await remove('I1')]).toEqual([['busy'], ['busy']]);
  expect(await listLabels()).toEqual(['F1', 'I1', 'I2', 'F2']);
  expect(await remove('I2')).toEqual([undefined]);
  expect(await listLabels()).toEqual(['F2']);
});

test('a pgBackRest backup is not deleted while a later incremental backup is based on it', async () => {
  const { remove, listLabels } = await createRepository({ F1: [], I1: ['F1'], I2: ['F1'], F2: [] });
  expect(await remove('I1')).toEqual(['busy']);
  expect(await listLabels()).toEqual(['F1', 'I1', 'I2', 'F2']);
});

test('a pgBackRest backup that someone else took is kept, with all that it depends on', async () => {
  const { remove, listLabels } = await createRepository(CHAINS, 'I2');
  for (const label of ['F1', 'I1', 'I2']) await remove(label);
  expect(await listLabels()).toEqual(['F1', 'I1', 'I2', 'F2']);
});

test('a pgBackRest incremental backup does not count as restorable once its full backup has expired', async () => {
  const { snapshots } = await createRepository({ I1: ['F1'], F2: [] });
  expect(snapshots.map(({ isReady }) => isReady)).toEqual([false, true]);
});

test('pgBackRest backups do not count as restorable if their full backup’s folder was emptied', async () => {
  await writeFile(join(folder, 'emptied-F1'), '');
  const { snapshots } = await createRepository(CHAINS);
  expect(snapshots.map(({ isReady }) => isReady)).toEqual([false, false, false, true]);
});

test('the error names pgbackrest if it is not installed', async () => {
  const janitor = createRepositoryJanitor(
    'acme',
    { stanza: 'db', repo: 1, via: [] },
    { environment: { PATH: folder } },
  );
  await expect(janitor.list('bank')).rejects.toMatchObject({ remedy: expect.stringMatching(/Install pgbackrest/) });
});

test('an unmounted pgBackRest repository gives an error, not an empty list of backups', async () => {
  const info = '[{"backup":[],"db":[],"status":{"code":1,"message":"missing stanza path"}}]';
  const repository = { stanza: 'db', repo: 1, via: ['sh', '-c', `echo '${info}'`] };
  const janitor = createRepositoryJanitor('acme', repository, { environment: process.env });
  await expect(janitor.list('bank')).rejects.toThrow(/missing stanza path/);
});

test('a pgBackRest backup is refused if its WAL position shows that it came from a copy of the server', () => {
  const check = (stop: string) => () => assertBackupWithinLog('db', { lsn: { start: null, stop } }, '0/1F00000', '1/0');
  expect(check('0/2000100')).not.toThrow();
  expect(check('0/1000100')).toThrow(/a copy of the server/);
  expect(check('1/2000100')).toThrow(/a copy of the server/);
});
