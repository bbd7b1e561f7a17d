import { execFileSync } from 'node:child_process';
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { resolveImport } from './lint/import-paths.ts';

const root = join(import.meta.dirname, '..');
const OWN_IMPORT = /^(import|export) (type )?\{([^}]*)\} from '([.#][^']*)';$/gm;

/** The compiler writes out the result of this type in full, without zod, its brands or a name of ours. */
const PLAIN = `
type Unbranded<T> = T extends $brand ? (T extends string ? string : number) : T;
type Plain<T> = T extends string | number | Date | RegExp | Function ? Unbranded<T>
  : T extends { _zod: unknown } ? any
  : T extends readonly unknown[] ? { [I in keyof T]: Plain<T[I]> }
  : T extends object ? { [K in keyof T as Unbranded<K>]: Plain<T[K]> } : T;
const plain = <T>(): Plain<T> => undefined as never;`;

/** Their types are generic, or describe code and no data. */
const isOpaque = (module: string): boolean => /^src\/core\/(step|errors)\.ts$/.test(module);

interface Imported {
  /** From the root. */
  readonly module: string;
  readonly name: string;
  readonly alias: string;
  readonly isType: boolean;
}

/**
 * Writes the declarations of `ledgerhold/cdk` into `dist/types`. They import only the CDK: a type that `lib` takes from
 * the rest of the source is written out in `plain.d.ts`, and the steps' contracts become `any`.
 */
export function writeCdkTypes(): void {
  const out = join(root, 'dist/types');
  const emitted = join(out, 'emitted');
  const sources = globSync('lib/**/*.ts', { cwd: root }).map((file) => listImports(file, readText(root, file)));
  const types = sources
    .flat()
    .filter(({ module, isType }) => isType && !module.startsWith('lib/') && !isOpaque(module));
  const constants = new Set(
    types.map((each) => `export const ${toId(each)} = plain<import('../../${each.module}').${each.name}>();`),
  );
  writeText(out, 'plain.ts', ["import type { $brand } from 'zod';", PLAIN, ...constants].join('\n'));
  const tsc = [join(root, 'node_modules/typescript/bin/tsc'), '-p', 'tsconfig.cdk.json'];
  execFileSync(process.execPath, tsc, { cwd: root, stdio: 'inherit' });

  const plain = new Map(
    readText(emitted, 'dist/types/plain.d.ts')
      .split(/^export declare const /m)
      .map((text) => [text.slice(0, text.indexOf(':')), `export type ${text.replace(':', ' =')}`]),
  );
  const used = new Set<string | undefined>();
  const files = new Set(['lib/cdk.ts']);
  for (const file of files) {
    const text = simplifyInferredTypes(readText(emitted, toDeclarationFile(file))).replaceAll(
      OWN_IMPORT,
      (line, verb) => {
        const imports = listImports(file, line);
        const module = imports[0]?.module ?? '';
        if (module.startsWith('lib/')) return line;
        return imports.map((each) => declareStandIn(each, file, verb === 'export')).join('\n');
      },
    );
    for (const [, id = ''] of text.matchAll(/plain\.js'\)\.(\w+)/g)) used.add(plain.get(id));
    for (const [, path = ''] of text.matchAll(/(?:from |import\()['"](\.[^'"]*\.ts)['"]/g))
      files.add(join(dirname(file), path));
    // Without an `export {}`, a declaration file exports all its names.
    writeText(out, toDeclarationFile(file), `${text}export {};\n`);
  }
  writeText(out, 'plain.d.ts', [...used].join(''));
  // The types describe `cdk.cjs`. Without this file, TypeScript would treat them as an ES module's.
  writeText(out, 'package.json', '{ "type": "commonjs" }\n');
  for (const each of [emitted, join(out, 'plain.ts')]) rmSync(each, { recursive: true });
}

/** Drops zod's brands, and the details of our error classes, which need the types of Node.js and ES2022. */
const simplifyInferredTypes = (text: string): string =>
  text
    .replaceAll(/ & import\("zod"\)\.\$brand<"\w+">/g, '')
    .replaceAll(/\{\n( *) {4}new \(.*\n(?:\1 {4}.*\n)*?\1 {4}stackTraceLimit: number;\n\1\}/g, 'ErrorConstructor');

function declareStandIn(imported: Imported, file: string, isExported: boolean): string {
  const { alias, isType, module } = imported;
  if (!isType) return `declare const ${alias}: any;`;
  if (isOpaque(module)) return `type ${alias}<T = any> = Record<string, any>;`;
  const plain = relative(dirname(file), 'plain.js');
  return `${isExported ? 'export ' : ''}type ${alias} = import('${plain}').${toId(imported)};`;
}

const listImports = (file: string, text: string): Imported[] =>
  [...text.matchAll(OWN_IMPORT)].flatMap(([, , allAreTypes, names = '', path = '']) =>
    [...names.matchAll(/(type )?(\w+)(?: as (\w+))?/g)].map(([, type, name = '', alias = name]) => ({
      module: resolveImport(file, path) ?? path,
      name,
      alias,
      isType: (allAreTypes ?? type) !== undefined,
    })),
  );

const toId = ({ module, name }: Imported): string => `${module.replace(/\.ts$/, '').replaceAll(/\W/g, '_')}_${name}`;
const toDeclarationFile = (file: string): string => file.replace(/\.ts$/, '.d.ts');
const readText = (folder: string, file: string): string => readFileSync(join(folder, file), 'utf8');

function writeText(folder: string, file: string, text: string): void {
  mkdirSync(dirname(join(folder, file)), { recursive: true });
  writeFileSync(join(folder, file), text);
}

if (import.meta.main) writeCdkTypes();
