import { realpathSync } from 'node:fs';
import { delimiter, join, relative } from 'node:path';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import type { CliContext } from '../command.ts';

/** Formats the parts of a command so that it runs in the shell from which the demo was started. */
export interface PasteFormat {
  /** How that shell starts this program. */
  readonly program: string;
  /** `path` is relative to the working directory. */
  formatPath(path: string): string;
}

/** `npmScript` names the package's script that starts the demo. Such a script runs in `packageRoot`, wherever the shell is. */
export function createPasteFormat(
  { cwd, env }: Pick<CliContext, 'cwd' | 'env'>,
  packageRoot: string,
  npmScript: string,
): PasteFormat {
  const shellFolder = (env['npm_lifecycle_event'] === npmScript ? env['INIT_CWD'] : undefined) ?? cwd;
  const formatPath = (path: string) => quoteShellPath(relative(shellFolder, join(cwd, path)));
  const file = join(packageRoot, 'dist/ledgerhold.js');
  // npm adds these folders only while it runs.
  const folders = (env['PATH'] ?? '').split(delimiter).filter((folder) => !folder.endsWith('node_modules/.bin'));
  const findOnPath = (name: string) => folders.map((folder) => join(folder, name)).find(findRealPath);

  const findProgram = (): string => {
    const isInCheckout = !relative(packageRoot, shellFolder).startsWith('..');
    if (isInCheckout && isSameFile(findOnPath('node'), process.execPath))
      return `node ${quoteShellPath(relative(shellFolder, file))}`;
    if (isSameFile(findOnPath('ledgerhold'), file)) return 'ledgerhold';
    if (isSameFile(join(shellFolder, 'node_modules/.bin/ledgerhold'), file)) return 'npx ledgerhold';
    return `${quoteShellPath(process.execPath)} ${quoteShellPath(file)}`;
  };
  return { program: findProgram(), formatPath };
}

const isSameFile = (path: string | undefined, other: string): boolean =>
  path !== undefined && findRealPath(path) === findRealPath(other);

function findRealPath(path: string): string | undefined {
  try {
    return realpathSync(path);
  } catch {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only shortens a printed command
    return undefined;
  }
}
