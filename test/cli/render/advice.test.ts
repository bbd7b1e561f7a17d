import { expect, test } from '@jest/globals';
import * as z from 'zod';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { createScreen, type Screen } from '#cli/render/screen.ts';
import { MANUAL_FOLDER } from '#features/shared/system/package-root.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { assertAdviceNamesStack } from '../../support/cli/stack-advice.ts';

const DATA = '`ledgerhold backup` read /state/Mine.yaml and docs/cli.md';
const RESULT = { exit: 0, code: 'OK', data: {}, schema: z.object(), text: [DATA] } as const;

/** What a terminal shows with `--stack Mine`. */
function print(write: (screen: Screen) => void, json = false): string {
  let written = '';
  const stdout = { isTTY: true, columns: 999, write: (text: string) => (written += text) };
  const flags = { json, quiet: false, stack: 'Mine', config: '/state/Mine.yaml' };
  write(createScreen({ stdout, stderr: stdout, env: { NO_COLOR: '1' } }, flags));
  return written;
}

test('with `--stack`, a remedy’s command names the stack', () => {
  expect(createAdviceRenderer('Mine')('Name it in the config, and run `ledgerhold members list`.')).toBe(
    'Name it in the config, and run `ledgerhold members list --stack Mine`.',
  );
});

test.each(['status --stack Mine', 'verify --vault copy', 'member check', 'init --take-over'])(
  '`--stack` is not added to `ledgerhold %s`',
  (command) => {
    expect(createAdviceRenderer('Mine')(`\`ledgerhold ${command}\``)).toBe(`\`ledgerhold ${command}\``);
  },
);

test('only on a terminal, advice gives the full path of a page of the manual', () => {
  expect(createAdviceRenderer(undefined, true)('See docs/cli.md.')).toBe(`See ${MANUAL_FOLDER}/cli.md.`);
  expect(createAdviceRenderer()('See docs/cli.md.')).toBe('See docs/cli.md.');
});

test('the screen changes no word of a finished line or a document', () => {
  expect(print((screen) => screen.result(RESULT))).toBe(`${DATA}\n`);
  expect(print((screen) => screen.result({ ...RESULT, isDocument: true }))).toBe(`${DATA}\n`);
  expect(print((screen) => screen.note(DATA))).toBe(`${DATA}\n`);
});

test('a failure’s remedy is written for the reader, and its message is unchanged', () => {
  const error = new UsageError(DATA, 'Run `ledgerhold doctor`: see docs/cli.md.');
  expect(print((screen) => screen.failure(error, 2)).split('\n', 2)).toEqual([
    `UsageError: ${DATA}`,
    `  Run \`ledgerhold doctor --stack Mine\`: see ${MANUAL_FOLDER}/cli.md.`,
  ]);
});

test('with `--stack`, JSON differs only in its remedies', () => {
  const data = { message: DATA, remedy: 'Run `ledgerhold backup`.' };
  const json = print((screen) => screen.result({ ...RESULT, data }), true);
  expect(JSON.parse(json)).toMatchObject({ ...data, remedy: 'Run `ledgerhold backup --stack Mine`.' });
});

test.each([
  ['Run `ledgerhold backup`.', []],
  ['Run:\n  ledgerhold backup\n', []],
  ['{"error":{"remedy":"Run `ledgerhold backup`."}}', ['--json']],
  ['In /home/a/.local/state/ledgerhold/stacks/Mine-1.yaml, replace the key', []],
])('the tests’ guard refuses %j with `--stack`', (stdout, args) => {
  expect(() => assertAdviceNamesStack(args, { stdout, stderr: '' })).not.toThrow();
  expect(() => assertAdviceNamesStack([...args, '--stack', 'Mine'], { stdout, stderr: '' })).toThrow('With --stack');
});
