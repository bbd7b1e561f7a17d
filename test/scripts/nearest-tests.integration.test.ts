import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import type { Import } from '#scripts/import-graph.ts';
import { chooseNearestTests, MAX_TEST_FILES, readProject } from '#scripts/nearest-tests.ts';

describe('in this repository', () => {
  const project = readProject(join(import.meta.dirname, '../..'));
  const general = project.files.filter((file) => /^test\/(docs|repository)\/[^/]+\.test\.ts$/.test(file));
  const choose = (...changed: string[]) => chooseNearestTests(changed, { general, naming: [] }, project);

  describe.each(project.ledgers)('%s', (ledger) => {
    test.each(['src/protocols', 'src/ledgers'])('its entry in %s runs at most 60 of the tests that load it', (home) => {
      const { tests = [], leftOut } = choose(`${home}/${ledger}/ledger.ts`) ?? {};

      expect(tests.length).toBeLessThanOrEqual(60);
      expect(leftOut).toBeGreaterThan(0);
      expect(tests).toContain('test/docs/errors.test.ts');
      expect(tests.filter((file) => file.includes(`/${ledger}/`))).not.toEqual([]);
    });

    test('a change to all its source, tests, fakes and support runs 60 test files', () => {
      const folders = new RegExp(`^(src|test)/(protocols|ledgers|cli/ledgers|fakes|support)/${ledger}/`);

      expect(choose(...project.files.filter((file) => folders.test(file)))?.tests).toHaveLength(60);
    });
  });

  test('a test is near a module that it finds in the ledgers’ folders', () => {
    for (const file of project.files.filter((each) => each.endsWith('/node-on-aws.ts')))
      expect(choose(file)?.tests).toContain('test/lib/operator/own-policies.integration.test.ts');
  });
});

describe('in a project with one ledger', () => {
  const CHANGED = 'src/protocols/toy/rules.ts';
  const ENGINE_TESTS = Array.from({ length: 100 }, (_, n) => `test/engine/far-${n}.test.ts`);
  const general = ['test/docs/links.test.ts', 'test/repository/bundle.integration.test.ts'];
  const edges: [importer: string, imported: string, kind?: Import['kind']][] = [
    ['src/table.ts', CHANGED],
    ['src/engine.ts', 'src/table.ts'],
    ['src/cli.ts', 'src/engine.ts'],
    ['test/protocols/toy/rules.integration.test.ts', 'src/cli.ts'],
    ['test/engine/direct.test.ts', CHANGED],
    ['test/engine/direct.long.test.ts', CHANGED],
    ['test/engine/types.test.ts', CHANGED, 'type'],
    ['test/ledgers/toy/story.test.ts', 'src/cli.ts'],
    ['test/ledgers/toy/story.test.ts', 'test/fakes/toy/node.ts'],
    ['test/engine/a-table.integration.test.ts', 'src/table.ts'],
    ['test/engine/table.test.ts', 'src/table.ts'],
    ...ENGINE_TESTS.map((file): [string, string] => [file, 'src/engine.ts']),
  ];
  const project = {
    ledgers: ['toy'],
    files: [...new Set(edges.map(([importer]) => importer)), ...general],
    imports: edges.map(([importer, imported, kind = 'value']) => ({ importer, imported, kind })),
  };
  const choose = (changed: string[], naming: string[] = []) =>
    chooseNearestTests(changed, { general, naming }, project);

  test('the mirrored test, the direct importers and the ledger’s tests come before other unit tests, by distance', () => {
    const { tests = [], leftOut } = choose([CHANGED]) ?? {};

    expect(tests.slice(0, 7)).toEqual([
      'test/protocols/toy/rules.integration.test.ts',
      'test/docs/links.test.ts',
      'test/engine/direct.test.ts',
      'test/ledgers/toy/story.test.ts',
      'test/engine/table.test.ts',
      'test/engine/far-0.test.ts',
      'test/engine/far-1.test.ts',
    ]);
    expect([tests.length, leftOut]).toEqual([MAX_TEST_FILES, 47]);
  });

  test('a fake runs only the tests that load it, and the general unit tests', () => {
    expect(choose(['test/fakes/toy/node.ts'])).toEqual({
      tests: ['test/docs/links.test.ts', 'test/ledgers/toy/story.test.ts'],
      leftOut: 1,
    });
  });

  test('a ledger’s fixture runs its tests first, although none imports it', () => {
    const { tests = [] } = choose(['test/fixtures/toy/wallet.dat']) ?? {};

    expect(tests).toHaveLength(MAX_TEST_FILES);
    expect(tests).toContain('test/ledgers/toy/story.test.ts');
  });

  test('a page that changes with the ledger adds the tests that name it, within the bound', () => {
    const { tests = [] } = choose([CHANGED, 'docs/toy.md'], ['test/engine/far-99.test.ts']) ?? {};

    expect(tests).toHaveLength(MAX_TEST_FILES);
    expect(tests).toContain('test/engine/far-99.test.ts');
  });

  test.each([
    [['src/engine.ts']],
    [[CHANGED, 'src/engine.ts']],
    [[CHANGED, 'package.json']],
    [['docs/toy.md']],
    [['src/protocols/shared/toy.ts']],
    [[]],
  ])('a change of %j has no bound', (changed) => {
    expect(choose(changed)).toBeUndefined();
  });
});
