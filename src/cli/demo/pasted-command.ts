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
  const isThisProgram = (path: string | undefined) => path !== undefined && findRealPath(path) === findRealPath(file);
  const findProgram = (): string => {
    // A checkout brings the Node.js that it is tested on.
    const isInCheckout = !relative(packageRoot, shellFolder).startsWith('..');
    if (isInCheckout && findRealPath(join(packageRoot, 'node_modules/.bin/node')))
      return `npx node ${quoteShellPath(relative(shellFolder, file))}`;
    // npm adds these folders only while it runs.
    const folders = (env['PATH'] ?? '').split(delimiter).filter((folder) => !folder.endsWith('node_modules/.bin'));
    if (isThisProgram(folders.map((folder) => join(folder, 'ledgerhold')).find(findRealPath))) return 'ledgerhold';
    if (isThisProgram(join(shellFolder, 'node_modules/.bin/ledgerhold'))) return 'npx ledgerhold';
    return `${quoteShellPath(process.execPath)} ${quoteShellPath(file)}`;
  };
  return { program: findProgram(), formatPath };
}

function findRealPath(path: string): string | undefined {
  try {
    return realpathSync(path);
  } catch {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only shortens a printed command
    return undefined;
  }
}
