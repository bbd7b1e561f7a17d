// Nearly every test of the engine imports every ledger, through their tables. A change in one ledger's folders therefore
// runs only the nearest of those tests.
import { isReadByName, mayAffectAnyTest } from './affected-checks.ts';
import { type Import, listImports, listTypeScriptFiles } from './import-graph.ts';
import { listLedgerFolders } from './list-ledger-folders.ts';

export const MAX_TEST_FILES = 60;

export interface Project {
  /** The folders of src/ledgers. */
  readonly ledgers: readonly string[];
  /** The TypeScript files, from the root. */
  readonly files: readonly string[];
  readonly imports: readonly Import[];
}

export interface ReadingTests {
  /** The tests of the whole manual or repository. */
  readonly general: readonly string[];
  /** The tests and helpers that name a changed page or generated file. */
  readonly naming: readonly string[];
}

export interface NearestTests {
  readonly tests: readonly string[];
  /** How many more `--all` would run. */
  readonly leftOut: number;
}

export function readProject(root: string): Project {
  const files = listTypeScriptFiles(root);
  return { ledgers: listLedgerFolders('src/ledgers'), files, imports: listImports(root, files) };
}

const HOME = /^src\/(?:protocols|ledgers|cli\/ledgers)\/([^/]+)\//;

/** The tests, fakes and support that are not named after their ledger's folder. */
const OTHER_NAMES: Readonly<Record<string, RegExp>> = {
  canton: /\bsplice\b/,
  ethereum: /^test\/(fakes|support)\/(chain|quorum)\//,
};

/** The ledger in whose home a source file lies, or that the path of a test, fake or helper names. */
function findLedger(file: string, ledgers: readonly string[]): string | undefined {
  if (!file.startsWith('test/')) return ledgers.find((name) => name === HOME.exec(file)?.[1]);
  const words = file.split(/\W/);
  return ledgers.find((name) => words.includes(name)) ?? ledgers.find((name) => OTHER_NAMES[name]?.test(file));
}

const isQuickTest = (file: string): boolean => /(?<!\.(slow|model|long|live))\.test\.ts$/.test(file);
const isUnitTest = (file: string): boolean => isQuickTest(file) && !/\.(smoke|integration)\.test\.ts$/.test(file);

/** `src/a/b.ts`, `test/a/b.ts` and `test/a/b.smoke.test.ts` have the same subject. */
const toSubject = (file: string): string => file.replace(/^(src|test)\//, '').replace(/\.[^/]*$/, '');

/** For each file that loads one of `starts`, the fewest imports between them. */
function measureDistances(starts: readonly string[], imports: readonly Import[]): Map<string, number> {
  const loading = imports.filter(({ kind }) => kind !== 'type');
  const importsOf = Map.groupBy(loading, ({ imported }) => imported);
  const distances = new Map(starts.map((file) => [file, 0]));
  // The loop also visits what it adds, so the search is breadth-first.
  for (const [file, distance] of distances)
    for (const { importer } of importsOf.get(file) ?? []) distances.getOrInsert(importer, distance + 1);
  return distances;
}

/**
 * The quick tests for a change that lies in the ledgers' folders, apart from pages and generated schemas. Undefined for
 * any other change.
 */
export function chooseNearestTests(
  changed: readonly string[],
  { general, naming }: ReadingTests,
  { ledgers, files, imports }: Project,
): NearestTests | undefined {
  const touched = new Set(changed.flatMap((file) => findLedger(file, ledgers) ?? []));
  const isOwn = (file: string): boolean => touched.has(findLedger(file, ledgers) ?? '');
  if (touched.size === 0 || !changed.every((file) => isOwn(file) || isReadByName(file))) return undefined;

  const subjects = new Set(changed.map(toSubject));
  const isMirrored = (file: string): boolean => subjects.has(toSubject(file));
  const distances = measureDistances([...changed, ...naming], imports);
  const getDistance = (file: string): number => distances.get(file) ?? files.length;
  const affectsAll = changed.some(mayAffectAnyTest);
  const affected = files
    .filter(isQuickTest)
    .filter((file) => affectsAll || distances.has(file) || isMirrored(file) || general.includes(file));

  // The first that holds decides, and a test for which none holds is left out: one integration test of the engine can
  // take the whole minute. The general unit tests take seconds in all, and find a page that is out of date.
  const priorities = [
    isMirrored,
    (file: string) => general.includes(file) && isUnitTest(file),
    (file: string) => getDistance(file) <= 1,
    isOwn,
    isUnitTest,
  ];
  const getRank = (file: string): number => priorities.findIndex((holds) => holds(file));
  const getCost = (file: string): number => (isUnitTest(file) ? 0 : 1);
  const tests = affected
    .filter((file) => getRank(file) !== -1)
    .toSorted()
    .toSorted((a, b) => getRank(a) - getRank(b) || getDistance(a) - getDistance(b) || getCost(a) - getCost(b))
    .slice(0, MAX_TEST_FILES);
  return { tests, leftOut: affected.length - tests.length };
}
