import { dirname, join } from 'node:path';
import manifest from '../../package.json' with { type: 'json' };

/** Each subpath's beginning, such as `#core/`, with its folder. */
const SUBPATHS = Object.entries(manifest.imports).map(([pattern, target]) => ({
  prefix: pattern.slice(0, -'*'.length),
  folder: target.slice('./'.length, -'*'.length),
}));

/** Further up, a relative path is hard to read, and changes whenever its file moves. */
const TOO_FAR = '../../../';

const findSubpath = (file: string) => SUBPATHS.find(({ folder }) => file.startsWith(folder));

/** The project's file that `file` imports by this name, or undefined for a package. Paths are from the root. */
export function resolveImport(file: string, name: string): string | undefined {
  if (name.startsWith('.')) return join(dirname(file), name);

  const subpath = SUBPATHS.find(({ prefix }) => name.startsWith(prefix));
  return subpath && subpath.folder + name.slice(subpath.prefix.length);
}

/** The subpath import that must replace a relative one, if that leaves its top folder or climbs far. */
export function findRequiredSubpath(file: string, name: string): string | undefined {
  if (!name.startsWith('.')) return undefined;

  const target = join(dirname(file), name);
  const subpath = findSubpath(target);
  const isNear = subpath === findSubpath(file) && !name.startsWith(TOO_FAR);
  return subpath === undefined || isNear ? undefined : subpath.prefix + target.slice(subpath.folder.length);
}
