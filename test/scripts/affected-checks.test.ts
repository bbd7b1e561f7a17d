import { expect, test } from '@jest/globals';
import { type Change, listAffectedChecks } from '#scripts/affected-checks.ts';

const READING_TEST = 'test/docs/links.test.ts';
const TYPES = {
  types: expect.stringMatching(/^tsc -p \. --incremental /),
  'types of the page': expect.stringMatching(/^tsc -p src\/web\/page --incremental /),
};

function listCommands(changed: string[], more: Partial<Change> = {}): Record<string, string> {
  const checks = listAffectedChecks({ changed, deleted: [], readingTests: [READING_TEST], slow: false, ...more });
  return Object.fromEntries(checks.map(({ name, argv }) => [name, argv.join(' ')]));
}

test('no change needs no check', () => {
  expect(listCommands([])).toEqual({});
});

test('a source file is formatted, linted and compiled, and the tests that import it run', () => {
  expect(listCommands(['src/a.ts'])).toEqual({
    format: expect.stringMatching(/^biome check .* src\/a\.ts$/),
    lint: 'oxlint --type-aware --deny-warnings src/a.ts',
    ...TYPES,
    tests: expect.stringContaining(`unit smoke integration --randomize --findRelatedTests src/a.ts ${READING_TEST}`),
  });
});

test('a page of the manual runs only the tests that read files', () => {
  expect(listCommands(['docs/a.md'])).toEqual({
    format: expect.any(String),
    tests: expect.stringContaining(`--findRelatedTests ${READING_TEST}`),
  });
});

test.each(['package.json', 'test/runner/setup.js', 'examples/a.yaml'])('%s runs every quick test', (file) => {
  expect(listCommands(['src/a.ts', file])['tests']).toMatch(/unit smoke integration --randomize$/);
});

test('the config’s generated schema adds only the tests that read files', () => {
  expect(listCommands(['src/a.ts', 'config/ledgerhold.schema.json'])['tests']).toContain(
    `--findRelatedTests src/a.ts ${READING_TEST}`,
  );
});

test('a deleted file is given to no tool, and the compiler finds who imported it', () => {
  expect(listCommands(['src/a.ts'], { deleted: ['src/a.ts'] })).toEqual({
    ...TYPES,
    tests: expect.not.stringContaining('src/a.ts'),
  });
});

test('the workflows are built before the tests read them', () => {
  expect(Object.keys(listCommands(['lib/a.ts']))).toEqual([
    'format',
    'lint',
    'types',
    'types of the page',
    'build',
    'tests',
  ]);
});

test('--slow adds all slow tests for a change of the program, and the related ones for a helper', () => {
  expect(listCommands(['src/a.ts'], { slow: true })['slow tests']).toMatch(/--selectProjects slow model$/);
  expect(listCommands(['test/support/a.ts'], { slow: true })).toMatchObject({
    build: 'node --run build',
    'slow tests': expect.stringContaining('slow model --findRelatedTests test/support/a.ts'),
  });
});

test('the nearest tests replace the related quick ones, but not the slow ones', () => {
  expect(listCommands(['test/support/a.ts'], { nearestTests: ['test/a.test.ts'], slow: true })).toMatchObject({
    tests: expect.stringMatching(/unit smoke integration --randomize --runTestsByPath test\/a\.test\.ts$/),
    'slow tests': expect.stringContaining('--findRelatedTests test/support/a.ts'),
  });
});
