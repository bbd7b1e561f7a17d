export interface Change {
  /** From the root, with the deleted ones. */
  readonly changed: readonly string[];
  readonly deleted: readonly string[];
  /** The tests that read the repository's files instead of importing them. */
  readonly readingTests: readonly string[];
  /** If given, these are the only unit, smoke and integration tests that run. */
  readonly nearestTests?: readonly string[] | undefined;
  /** Whether to add the gate's slow and model tests. */
  readonly slow: boolean;
}

export interface Check {
  readonly name: string;
  readonly argv: readonly string[];
}

const isTypeScript = (file: string): boolean => /\.tsx?$/.test(file);

/** These follow from source files, whose own tests run. */
const GENERATED_FILES = ['config/ledgerhold.schema.json', 'spec/openapi.json'];

/** Whether the file concerns only the tests that name it. */
export const isReadByName = (file: string): boolean => file.endsWith('.md') || GENERATED_FILES.includes(file);

/** Imports do not show which tests depend on a fixture, an example or a setting. */
export const mayAffectAnyTest = (file: string): boolean => !isTypeScript(file) && !isReadByName(file);

/** As `npm run types`, but it checks again only what has changed since its last run. */
function checkTypes(project: string, name: string): string[] {
  return ['tsc', '-p', project, '--incremental', '--tsBuildInfoFile', `node_modules/.cache/${name}.tsbuildinfo`];
}

/** The commands that check a change, cheapest first. */
export function listAffectedChecks({ changed, deleted, readingTests, nearestTests, slow }: Change): Check[] {
  if (changed.length === 0) return [];
  const present = changed.filter((file) => !deleted.includes(file));
  const code = present.filter((file) => /\.(tsx?|[cm]?js)$/.test(file) && !file.includes('/fixtures/'));
  const affectsAll = changed.some(mayAffectAnyTest);
  const affectsTypes = changed.some((file) => isTypeScript(file) || file.endsWith('.json'));
  const related = affectsAll ? [] : ['--findRelatedTests', ...present.filter(isTypeScript), ...readingTests];
  const quick = nearestTests === undefined ? related : ['--runTestsByPath', ...nearestTests];
  const jest = ['node', '--run', 'jest', '--', '--passWithNoTests'];

  const checks: Check[] = [];
  const add = (isNeeded: boolean, name: string, ...argv: string[]) => isNeeded && checks.push({ name, argv });
  add(present.length > 0, 'format', 'biome', 'check', '--no-errors-on-unmatched', ...present);
  add(code.length > 0, 'lint', 'oxlint', '--type-aware', '--deny-warnings', ...code);
  add(affectsTypes, 'types', ...checkTypes('.', 'types'));
  add(affectsTypes, 'types of the page', ...checkTypes('src/web/page', 'page'));
  // The slow tests run dist/, and the others read its workflows.
  add(slow || changed.some((file) => file.startsWith('lib/')), 'build', 'node', '--run', 'build');
  add(true, 'tests', ...jest, '--selectProjects', 'unit', 'smoke', 'integration', '--randomize', ...quick);
  // Any source file can change the built program, which these tests start without importing it.
  const affectsProgram = changed.some((file) => /^(bin|lambdas|lib|src)\//.test(file));
  add(slow, 'slow tests', ...jest, '--selectProjects', 'slow', 'model', ...(affectsProgram ? [] : related));
  return checks;
}
