import { globSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { describe, expect, test } from '@jest/globals';

const root = resolve(import.meta.dirname, '../..');

/** The files of this repository that a file imports. */
function imports(file: string): string[] {
  const text = readFileSync(join(root, file), 'utf8');
  const named = [...text.matchAll(/(?:from|import)\s*\(?\s*'(\.[^']+)'/g)].map(([, name = '']) => name);
  return named.map((name) => relative(root, resolve(root, dirname(file), name)));
}

/** For each subfolder of a layer, the sibling subfolders that it imports. Files in the layer's root are ignored. */
function knownBy(layer: string): Map<string, Set<string>> {
  const subjectOf = (path: string) =>
    path.startsWith(`${layer}/`) ? path.slice(layer.length).split('/').slice(1, -1)[0] : undefined;
  const known = new Map<string, Set<string>>();
  for (const file of globSync(`${layer}/**/*.ts`, { cwd: root })) {
    const subject = subjectOf(file);
    if (subject === undefined) continue;
    const others = imports(file).map(subjectOf);
    const all = known.get(subject) ?? new Set();
    for (const other of others) if (other !== undefined && other !== subject) all.add(other);
    known.set(subject, all);
  }
  return known;
}

function reaches(known: Map<string, Set<string>>, from: string, to: string, seen = new Set<string>()): boolean {
  if (seen.has(from)) return false;
  seen.add(from);
  return [...(known.get(from) ?? [])].some((next) => next === to || reaches(known, next, to, seen));
}

describe('folders', () => {
  test.each(['src/core', 'src/vault', 'src/aws', 'lib'])('the folders of %s have no import cycle', (layer) => {
    const known = knownBy(layer);
    expect(known.size).toBeGreaterThan(1);
    expect([...known.keys()].filter((subject) => reaches(known, subject, subject))).toEqual([]);
  });
});
