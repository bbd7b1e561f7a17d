import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, test } from '@jest/globals';

const root = resolve(import.meta.dirname, '../..');
const read = (file: string) => readFileSync(join(root, file), 'utf8');
const json = <T = Record<string, unknown>>(file: string) => JSON.parse(read(file)) as T;

describe('the repository', () => {
  test('the repository has a license that matches package.json', () => {
    expect(read('LICENSE')).toContain('Apache License');
    expect(json('package.json')['license']).toBe('Apache-2.0');
  });

  test('package-lock.json has no registry URLs, and a checksum for each required package', () => {
    const offenders = Object.entries(locked()).filter(
      ([path, { resolved, integrity, inBundle, optional }]) =>
        path !== '' && (resolved !== undefined || (integrity ?? inBundle ?? optional) === undefined),
    );
    expect(offenders.map(([path]) => path)).toEqual([]);
  });

  test('package-lock.json has every platform’s packages, which npm ci requires', () => {
    const packages = locked();
    const missing = Object.entries(packages).flatMap(([path, { optionalDependencies = {} }]) =>
      Object.keys(optionalDependencies).filter(
        (name) =>
          packages[`node_modules/${name}`] === undefined && packages[`${path}/node_modules/${name}`] === undefined,
      ),
    );
    expect(missing).toEqual([]);
  });

  test('all runtime dependencies have permissive licenses', () => {
    const permissive =
      /^(Apache-2\.0|MIT|MIT-0|ISC|BSD-[23]-Clause|0BSD|BlueOak-1\.0\.0|Unlicense|PostgreSQL|CC0-1\.0)$/;
    const offenders = [...runtimePackages()]
      .map((name) => ({ name, licence: String(json(`node_modules/${name}/package.json`)['license']) }))
      .filter(
        ({ licence }) =>
          !licence
            .replace(/[()]/g, '')
            .split(/ (?:OR|AND) /)
            .every((one) => permissive.test(one)),
      );
    expect(offenders).toEqual([]);
  });
});

interface Locked {
  readonly resolved?: string;
  readonly integrity?: string;
  readonly inBundle?: true;
  readonly dev?: true;
  readonly optional?: true;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

const locked = () => json<{ packages: Record<string, Locked> }>('package-lock.json').packages;

/** The packages that a user installs: the runtime dependencies, and their hoisted dependencies. */
function runtimePackages(): Set<string> {
  const names = Object.entries(locked())
    .filter(([path, { dev, optional }]) => path !== '' && dev !== true && optional !== true)
    .map(([path]) => path.replace(/^node_modules\//, ''));
  return new Set(names.filter((name) => existsSync(join(root, 'node_modules', name))));
}
