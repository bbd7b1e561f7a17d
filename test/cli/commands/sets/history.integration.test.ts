import { cp, readFile, writeFile } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { LedgerHistoryJson } from '#core/history/json.ts';
import { createFolderJanitor } from '#local/folder/folder-vault.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { createPruningNode, DAY_MS } from '#test/support/history/node.ts';
import { useStatusFolder } from '#test/support/status-folder.ts';

const folder = useStatusFolder();

const POSTGRES = '{ postgres: { url: "postgres://u@127.0.0.1:1/p" } }';
const toNode = (participant = POSTGRES, more = '') =>
  `{ name: bank, protocol: canton, components: { participant: ${participant} }${more} }`;
const HISTORY = 'retention: { keepLast: 1, history: 7 years }';

async function backUp(ranges: readonly (readonly [number, number])[], more = HISTORY) {
  const node = createPruningNode(folder.openVault(), createFolderJanitor(folder.resolve('vault')), folder.keys);
  for (const [bound, end] of ranges) {
    node.time.ms += DAY_MS;
    await node.backUp({ bound, end });
  }
  await folder.load([toNode()], { more });
  const run = (line: string) => runCli(line.split(' '), { cwd: folder.resolve(), now: () => new Date(node.time.ms) });
  return { ...node, run };
}

const WITH_GAP = [
  [5, 20],
  [10, 40],
  [50, 80],
] as const;

test('history shows the ranges, the gaps, and up to where the node may prune', async () => {
  const { run } = await backUp(WITH_GAP);
  await run('verify bank/2');
  const { exit, stdout } = await run('history --node bank');
  expect([exit, ...stdout.trimEnd().split('\n')]).toEqual([
    0,
    'The history of bank has 1 gap.',
    'participant',
    '  gap   offsets 1 to 5 of participant were pruned before the oldest backup',
    '  kept  offsets 6 to 40, in bank/1 to bank/2',
    '  GAP   offsets 41 to 50 of participant were pruned, and are in no backup',
    '  kept  offsets 51 to 80, in bank/3',
    '  It may be pruned up to offset 40, and up to offset 80 once `ledgerhold verify bank/3` has read that backup.',
    'Retention keeps the history for 7 years.',
  ]);
  expect(LedgerHistoryJson.parse((await run('history --node bank --vault vault --json')).json())).toMatchObject({
    status: 'gaps',
    components: [{ prunable: { upTo: '40', backup: 'bank/2' } }],
  });
});

test.each(['history', 'history --offset 15'])('%s needs no --node if only one node has a history', async (line) => {
  const { run } = await backUp(WITH_GAP);
  const { stdout } = await run(`${line} --node bank`);
  expect(await run(line)).toMatchObject({ exit: 0, stdout });
});

test('--offset names the backup that has it, on each side of a recovery', async () => {
  const node = await backUp(WITH_GAP);
  expect(await node.run('history --node bank --offset 15')).toMatchObject({
    exit: 0,
    stdout: expect.stringMatching(/^Offset 15 of participant is in bank\/2\./),
  });
  expect((await node.run('history --node bank --offset 45')).exit).toBe(1);
  node.time.ms += 1000;
  await node.recover('restored', 2);
  expect((await node.run('history --node bank')).stdout).toContain('Take a backup before you prune it.');
  node.time.ms += DAY_MS;
  await node.backUp({ bound: 10, end: 60 });
  expect((await node.run('history --node bank --offset 55')).stdout).toMatch(
    /in bank\/3\.\n.*in bank\/4, after a recovery\.\n.*different transactions/,
  );
});

test.each([
  '--node bank --offset 0x10',
  '--format jsonl',
  '--node bank --format jsonl',
  '--node nobody',
  '--node ../A',
])('history %s is wrong usage', async (options) => {
  const { run } = await backUp([[0, 10]]);
  expect((await run(`history ${options}`)).exit).toBe(2);
});

test('in verify a gap is a note, and so is one that damage has made', async () => {
  const { run, getDumpKey } = await backUp(WITH_GAP);
  const listGaps = async () => {
    const { exit, stdout } = await run('verify --all');
    return [exit, ...(stdout.match(/offsets \d+ to \d+/g) ?? [])];
  };
  expect(await listGaps()).toEqual([0, 'offsets 41 to 50']);
  await writeFile(folder.resolve(`vault/${getDumpKey(2)}`), '', { mode: 0o644, flag: 'w' });
  expect(await listGaps()).toEqual([1, 'offsets 21 to 40', 'offsets 41 to 50']);
});

test('history of the second vault shows the gap that verify has found there', async () => {
  const { run, getDumpKey } = await backUp(WITH_GAP.slice(0, 2), `${HISTORY}\nsecondVault: { folder: ./second }`);
  await cp(folder.resolve('vault'), folder.resolve('second'), { recursive: true });
  const path = folder.resolve(`second/${getDumpKey(1)}`);
  await writeFile(path, (await readFile(path)).reverse());
  expect((await run('verify --all')).exit).toBe(1);
  const readStatus = async (options: string) => (await run(`history --node bank --json${options}`)).json();
  expect(await readStatus('')).toMatchObject({ status: 'connected' });
  expect(await readStatus(' --vault second')).toMatchObject({ status: 'gaps' });
});

test.each([
  ['history', 'kept  offsets 6 to 40'],
  ['history --offset 15', 'Offset 15 of participant is in bank/2'],
])('%s prints the command that finds what only the second vault has kept', async (line, found) => {
  const { run } = await backUp(WITH_GAP, 'retention: { keepLast: 1 }');
  await cp(folder.resolve('vault'), folder.resolve('second'), { recursive: true });
  await run('prune');
  await folder.load([toNode()], { more: `secondVault: { folder: ./second, ${HISTORY} }` });

  const first = await run(line);
  const [, command = ''] = /second vault may have more: run `ledgerhold ([^`]+)`/.exec(first.stdout) ?? [];
  const second = await run(command);

  expect(first.stdout).not.toContain(found);
  expect(second.stdout).toContain(found);
  expect(second.stdout).not.toContain('may have more');
});

test('--offset names a backup whose place cannot be listed, and says so', async () => {
  const node = await backUp([]);
  await node.backUp({ bound: 0, end: 9, notes: { volumeSnapshot: 'ns/one' } });
  expect(await node.run('history --node bank --offset 5 --vault vault')).toMatchObject({
    exit: 0,
    stdout: expect.stringMatching(/is in bank\/1 \(ns\/one\)\.\nNot checked: cannot check whether ns\/one/),
  });
});

test('without history, prune says what will be in no backup, and exits with 0', async () => {
  const { run } = await backUp(WITH_GAP, 'retention: { keepLast: 1 }');
  expect(await run('prune --dry-run')).toMatchObject({
    exit: 0,
    stdout: expect.stringContaining(
      'bank: offsets 6 to 40 of participant were pruned, and will be in no backup of this vault.',
    ),
  });
});

test('the record of a new gap disturbs neither verify nor retention', async () => {
  const { run } = await backUp(WITH_GAP);
  for (const command of ['prune', 'verify --all', 'prune']) {
    const { exit, stdout } = await run(command);
    expect([exit, stdout]).toEqual([0, expect.not.stringContaining('tombstones/history')]);
  }
});

test.each([
  [toNode('{ rds: ledger }'), HISTORY, /retention\.history: bank is backed up by snapshots.*archive\.retention/],
  [toNode('{ rds: ledger }', ', retention: { daily: 1, history: forever }'), '', /nodes\[0\]\.retention\.history/],
  [
    `{ name: med, protocol: canton, components: { mediator: ${POSTGRES} }, retention: { daily: 1, history: forever } }`,
    '',
    /med has no participant or sequencer/,
  ],
])('history is refused for %s', async (node, more, message) => {
  await expect(folder.load([node], { more })).rejects.toThrow(message);
});
