// The paths that `init` chooses. Checks read them too, and must not load what `init` needs to make keys.
import { basename, dirname, join } from 'node:path';
import { findHomeFolder } from '#io/system/user.ts';
import type { BaseContext } from '../shared/context.ts';

/** `b` for b.yaml, fit for the name of a file or a unit. */
export const getConfigName = (file: string): string =>
  basename(file)
    .replace(/\.ya?ml$/, '')
    .replace(/[^\w.-]/g, '-');

/** Where the clouds' programs, which password commands run, write their tokens. `variable` moves the folder. */
export const LOGIN_FOLDERS = [
  { program: 'gcloud', inHome: '.config/gcloud', variable: 'CLOUDSDK_CONFIG' },
  { program: 'az', inHome: '.azure', variable: 'AZURE_CONFIG_DIR' },
  { program: 'aws', inHome: '.aws', variable: '' },
];

export const listLoginFolders = (env: BaseContext['childEnv']) =>
  LOGIN_FOLDERS.map(({ program, inHome, variable }) => ({
    program,
    folder: env[variable] || join(env['HOME'] || (findHomeFolder() ?? '/'), inHome),
  }));

/** The unit that `init` writes for a config. */
export function getServiceUnitFile(configFile: string): string {
  const name = getConfigName(configFile);
  return join(dirname(configFile), `${name === 'ledgerhold' ? name : `ledgerhold-${name}`}.service`);
}
