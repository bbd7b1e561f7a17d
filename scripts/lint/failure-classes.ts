import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { resolveImport } from './import-paths.ts';

const ROOT = join(import.meta.dirname, '../..');

/** Their subclasses include failed reads. */
const BASE_CLASSES = ['LedgerholdError', 'CaptureFailed'];

/**
 * Whether a class that `file` uses says that a call has failed: its `defineError` declares it `unread`, or `external`
 * and not `absent`. A rule of ours gets no types, so this reads the declaration.
 */
export function isFailureClass(name: string, file: string, source: string): boolean {
  if (BASE_CLASSES.includes(name)) return true;

  const declaration = new RegExp(String.raw`define\w+\(\s*'${RegExp.escape(name)}',\s*('\w+'|\{[^}]*\})`);
  const [, traits = ''] = declaration.exec(readImportedModule(name, file, source) ?? source) ?? [];
  return /'(unread|external)'/.test(traits) && !traits.includes("'absent'");
}

/** Undefined unless `file` imports this name from another file of the project. */
function readImportedModule(name: string, file: string, source: string): string | undefined {
  const statement = new RegExp(
    String.raw`\{[^{}]*\b${RegExp.escape(name)}\b[^{}]*\} (?:from |= await import\()'(.+?)'`,
  );
  const [, specifier] = statement.exec(source) ?? [];
  const target = specifier && resolveImport(relative(ROOT, file), specifier);
  return target === undefined ? undefined : readFileSync(join(ROOT, target), 'utf8');
}
