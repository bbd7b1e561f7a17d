import { globSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { describe, expect, test } from '@jest/globals';

const root = resolve(import.meta.dirname, '../..');

/** The files of this repository that a file imports. */
function listImports(file: string): string[] {
  const text = readFileSync(join(root, file), 'utf8');
  const named = [...text.matchAll(/(?:from|import)\s*\(?\s*'(\.[^']+)'/g)].map(([, name = '']) => name);
  return named.map((name) => relative(root, resolve(root, dirname(file), name)));
}

/** For each subfolder of a layer, the sibling subfolders that it imports. Files in the layer's root are ignored. */
function readFolderImports(layer: string): Map<string, Set<string>> {
  const getSubfolder = (path: string) =>
    path.startsWith(`${layer}/`) ? path.slice(layer.length).split('/').slice(1, -1)[0] : undefined;
  const graph = new Map<string, Set<string>>();
  for (const file of globSync(`${layer}/**/*.ts`, { cwd: root })) {
    const subfolder = getSubfolder(file);
    if (subfolder === undefined) continue;
    const others = listImports(file).map(getSubfolder);
    const all = graph.get(subfolder) ?? new Set();
    for (const other of others) if (other !== undefined && other !== subfolder) all.add(other);
    graph.set(subfolder, all);
  }
  return graph;
}

function reaches(graph: Map<string, Set<string>>, from: string, to: string, seen = new Set<string>()): boolean {
  if (seen.has(from)) return false;
  seen.add(from);
  return [...(graph.get(from) ?? [])].some((next) => next === to || reaches(graph, next, to, seen));
}

describe('imports between folders', () => {
  test.each(['src/core', 'src/vault', 'src/aws', 'lib'])('the subfolders of %s have no import cycle', (layer) => {
    const graph = readFolderImports(layer);
    expect(graph.size).toBeGreaterThan(1);
    expect([...graph.keys()].filter((subfolder) => reaches(graph, subfolder, subfolder))).toEqual([]);
  });
});
