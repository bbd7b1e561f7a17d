import { expect, test } from '@jest/globals';
import { formatBackupLines, layOutBackupTable } from '#cli/render/sets/backup-table.ts';
import { buildSetTable, shortenKeepReasons } from '#cli/render/sets/sets.ts';
import { type KeepReason } from '#core/decision/keep-reasons.ts';
import { listVaultSets, type SetList } from '#features/status/sets/list.ts';
import { printOnTerminal } from '../../support/cli/terminal.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();

async function listBackups(changes: { id?: string; keptFor?: KeepReason[] } = {}): Promise<SetList> {
  await folder.sealSet('one');
  const list = await listVaultSets(await folder.load([SET_NODE], { more: 'retention: { keepLast: 6, daily: 7 }' }), {});
  return { ...list, vault: 'vault', sets: list.sets.map((set) => Object.assign(set, changes)) };
}

const print = (list: SetList, columns: number): string =>
  printOnTerminal(() => layOutBackupTable(buildSetTable(list, undefined, String), columns), { columns });

test('a terminal gets one time and one routine reason, and a pipe gets them all', async () => {
  const list = await listBackups();
  const piped = formatBackupLines(buildSetTable(list, undefined, String), BACKED_UP_AT);

  expect(print(shortenKeepReasons(list), 80)).toMatch(/^toy-1\/1 +2026-11-01 00:00 .* one of the last 6; …$/m);
  expect(piped[0]).toMatch(/^BACKUP +SCHEDULED +FINISHED +DATABASE ORDER +SIZE +REASON +KEPT$/);
  expect(piped[1]).toContain('one of the last 6; the last of 2026-11-01');
});

test.each([45, 80, 100, 250])(
  'a long name and a hold are whole on %i columns, of which 100 are used',
  async (columns) => {
    const id = 'a-validator-with-a-remarkably-long-name/1';
    const list = await listBackups({
      id,
      keptFor: [
        { code: 'last', count: 6 },
        { code: 'on-hold', statement: `on hold:${' audit'.repeat(30)}` },
      ],
    });
    const text = print(shortenKeepReasons(list), columns);

    expect(text).toContain(id);
    expect(text.match(/audit/g)).toHaveLength(30);
    expect(text.split('\n').filter((line) => line.length > Math.min(columns, 100))).toEqual([]);
  },
);
