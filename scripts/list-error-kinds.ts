import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ErrorKind } from '#core/errors.ts';

const ROOT = join(import.meta.dirname, '..');

/** The base class, one that is always caught, three that take another error's name, and the members' API's. */
const NEVER_SHOWN = [
  'LedgerholdError',
  'PositionUnclear',
  'FailedOnAws',
  'MemberFaultError',
  'SnapshotInProgress',
  'ApiRefused',
];

/** Finds the error classes in these folders. A name has several kinds only if it is defined twice. */
export function listErrorKinds(folders = '{src,lambdas,lib}'): [name: string, kinds: ErrorKind[]][] {
  const found = new Map<string, { parent: string; kind: string | undefined }[]>();
  for (const file of globSync(`${folders}/**/*.ts`, { cwd: ROOT })) {
    const source = readFileSync(join(ROOT, file), 'utf8');
    for (const [, name = '', parent = '', body = ''] of source.matchAll(/class (\w+) extends (\w+) \{([^]*?)\n\}/g)) {
      const kind = /kind(?:: ErrorKind)? = '(\w+)'/.exec(body)?.[1];
      found.set(name, [...(found.get(name) ?? []), { parent, kind }]);
    }
    for (const [, name = '', kind] of source.matchAll(
      /(?:const|class) (\w+) (?:=|extends) define\w+\(\s*'\1',\s*(?:\{\s*kind: )?'(\w+)'/g,
    )) {
      found.set(name, [...(found.get(name) ?? []), { parent: 'LedgerholdError', kind }]);
    }
  }
  const kindsOf = (name: string): string[] =>
    (found.get(name) ?? []).flatMap(({ parent, kind }) => (kind === undefined ? kindsOf(parent) : [kind]));
  const isOurs = (name: string): boolean =>
    name === 'LedgerholdError' || (found.get(name) ?? []).some(({ parent }) => isOurs(parent));
  const names = [...found.keys()].filter((name) => isOurs(name) && !NEVER_SHOWN.includes(name));
  return names.sort().map((name) => [name, [...new Set(kindsOf(name))] as ErrorKind[]]);
}

export const ERROR_KINDS_FILE = join(ROOT, 'src/features/backup/aws/error-kinds.ts');

/** Step Functions reports only an error's name, so the CLI needs this table for its exit code. */
export function renderErrorKinds(): string {
  const errors = listErrorKinds('{src,lambdas}');
  const entries = (['violation', 'usage', 'unknown', 'refused'] as const).map((kind) => {
    const names = errors.filter(([, kinds]) => kinds.includes(kind)).map(([name]) => name);
    const lines = names.join(' ').replace(/(.{1,112})(?: |$)/g, '\n    $1');
    return `  ${kind}: \`${lines}\`,`;
  });
  return [
    '// Written by `npm run generate`. Every other error is `external`.',
    'export const ERROR_NAMES_BY_KIND = {',
    ...entries,
    '};\n',
  ].join('\n');
}

if (import.meta.main) writeFileSync(ERROR_KINDS_FILE, renderErrorKinds());
