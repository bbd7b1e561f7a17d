import { expect, test } from '@jest/globals';
import { parseVerifyOutput } from '#io/postgres/wal/verify.ts';

const invalid = (missing: number, changed: number, other: number) =>
  `invalid, total files checked: 9, total valid files: 8\n    missing: ${missing}, checksum invalid: ${changed}, size invalid: 0, other: ${other}`;
const VALID = 'valid, total files checked: 9, total valid files: 9';

test.each([
  ['valid files', 'whole', VALID, ''],
  ['a missing file', 'damaged', invalid(1, 0, 0), ''],
  ['a changed file', 'damaged', invalid(0, 1, 0), ''],
  ['no manifest', 'damaged', 'manifest missing, total files checked: 0, total valid files: 0', ''],
  ['a file that cannot be decompressed', 'damaged', invalid(0, 0, 1), 'INFO: invalid result F/pg_data/a.gz: [29] zlib'],
  ['a file that cannot be opened', 'unread', invalid(0, 0, 1), 'INFO: invalid result F/pg_data/a.gz: [41] denied'],
  ['a manifest that cannot be opened', 'unread', 'invalid, total files checked: 0, total valid files: 0', ''],
  ['a file that version 2.46 misses', 'unread', invalid(1, 0, 0), 'INFO: verify command begin 2.46: --verbose'],
])('a full backup with %s is %s, and so is one that builds on it', (_, state, result, log) => {
  const output = `${log}\n  archiveId: 15-1, total WAL checked: 8, total valid WAL: 7\n  backup: F, status: ${result}\n  backup: F_I, status: ${VALID}\n`;
  const { backups, invalidLogFiles } = parseVerifyOutput(output.repeat(2), [
    { label: 'F' },
    { label: 'F_I', reference: ['F'] },
    { label: 'later' },
  ]);
  expect([...backups.values()]).toMatchObject([{ state }, { state }]);
  expect(invalidLogFiles).toBe(1);
});

const RESULTS: Readonly<Record<string, string>> = {
  whole: VALID,
  damaged: invalid(0, 1, 0),
  resized: invalid(0, 0, 0).replace('size invalid: 0', 'size invalid: 1'),
  unread: invalid(0, 0, 1),
  running: 'in-progress, total files checked: 0, total valid files: 0',
};

test.each([
  ['whole whole whole whole', 'whole'],
  ['damaged whole whole whole', 'damaged'],
  ['whole resized whole whole', 'damaged'],
  ['whole whole damaged whole', 'damaged'],
  ['whole whole whole damaged', 'damaged'],
  ['unread damaged whole unread', 'damaged'],
  ['whole unread whole whole', 'unread'],
  ['running whole whole whole', 'unread'],
  ['whole whole whole running', undefined],
])('the last backup of the chain "%s" is %s, and another chain stays whole', (states, expected) => {
  const labels = ['F', 'F_D', 'F_I1', 'F_I2'];
  const lines = states.split(' ').map((state, at) => `  backup: ${labels[at]}, status: ${RESULTS[state]}`);
  const listed = labels.map((label, at) => ({ label, reference: labels.slice(0, at) }));

  const { backups } = parseVerifyOutput([...lines, `  backup: G, status: ${VALID}`].join('\n'), [
    ...listed,
    { label: 'G' },
  ]);

  expect([backups.get('F_I2')?.state, backups.get('G')?.state]).toEqual([expected, 'whole']);
});

test('invalid log files are counted in every archive, and are damaged only if their bytes have arrived', () => {
  const name = (n: number) => `${'0'.repeat(23)}${n}`;
  const path = (n: number) => `15-1/${'0'.repeat(16)}/${name(n)}-ab.gz`;
  const output = `invalid checksum '${path(1)}'
    invalid result ${path(2)}: [29] zlib
    invalid result ${path(3)}: [095] cipher
    invalid result ${path(4)}: [41] denied
    archiveId: 15-1, total WAL checked: 18, total valid WAL: 14
    archiveId: 16-2, total WAL checked: 12, total valid WAL: 10`;

  const { segments, invalidLogFiles } = parseVerifyOutput(output, []);

  expect([1, 2, 3, 4].map((n) => segments.get(name(n))?.state)).toEqual(['damaged', 'damaged', 'damaged', 'unread']);
  expect(invalidLogFiles).toBe(6);
});
