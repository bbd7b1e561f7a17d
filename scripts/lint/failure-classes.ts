import { existsSync, readFileSync } from 'node:fs';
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
  const [, traits = ''] = declaration.exec(findImportedModule(name, file, source)?.source ?? source) ?? [];
  return /'(unread|external)'/.test(traits) && !traits.includes("'absent'");
}

/** A function's own `return`, or the body of an arrow function, that begins with a call. */
const RETURNED_CALL = /(?:\n {2}return |\): [^\n]+ =>\s+)(?:await )?(\w+)\(/g;

/** Whether a function that `file` uses gives undefined for a failed read: it declares `OrUnread`, or returns such a call. */
export function isUnreadHelper(name: string, file: string, source: string, callers: readonly string[] = []): boolean {
  if (callers.includes(name)) return false;

  const home = findImportedModule(name, file, source) ?? { file, source };
  const start = new RegExp(String.raw`^(?:export )?(?:async )?(?:function|const) ${RegExp.escape(name)}\b`);
  const declaration = home.source.split(/\n(?=[a-z/])/).find((each) => start.test(each)) ?? '';
  if (/\): (?:Promise<)?OrUnread</.test(declaration)) return true;

  return declaration
    .matchAll(RETURNED_CALL)
    .some(([, callee = '']) => isUnreadHelper(callee, home.file, home.source, [...callers, name]));
}

/** Undefined unless `file` imports this name from another file of the project. */
function findImportedModule(name: string, file: string, source: string) {
  const statement = new RegExp(
    String.raw`\{[^{}]*\b${RegExp.escape(name)}\b[^{}]*\} (?:from |= await import\()'(.+?)'`,
  );
  const [, specifier] = statement.exec(source) ?? [];
  const target = specifier && resolveImport(relative(ROOT, file), specifier);
  if (target === undefined) return undefined;

  const path = join(ROOT, target);
  return existsSync(path) ? { file: path, source: readFileSync(path, 'utf8') } : undefined;
}
