import { expect, test } from '@jest/globals';
import { parseVerifyOutput } from '../../../../src/io/postgres/wal/verify.ts';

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
