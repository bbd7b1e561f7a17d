import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { findSecrets, readSecret } from '../../config/secrets.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { type Check, type Finding, fail, findingsOf, ok } from './check.ts';

/** Secrets and programs for notices exist. Sends no notice. */
export const noticesCheck: Check = {
  id: 'notify',
  title: 'alarms',
  run: async ({ loaded, shell: { env } }) => {
    const { notify } = loaded.config;
    if (notify === undefined) return [];
    const findings: Finding[] = [];
    for (const { path, secret } of findSecrets(notify, 'notify')) {
      const found = await findingsOf(async () => {
        await readSecret(secret, loaded.secrets);
        return [];
      });
      findings.push(...found.map((each) => ({ ...each, text: `${path}: ${each.text}` })));
    }
    const [program] = notify.command ?? [];
    if (program !== undefined && !(await isProgram(program, loaded, env['PATH']))) {
      const remedy = 'Name a program that this user may run, by its path if it is not on PATH.';
      findings.push(fail(`notify.command: there is no program ${program}`, remedy));
    }
    return findings.length > 0 ? findings : [ok(`sent by ${Object.keys(notify).join(', ')}`)];
  },
};

async function isProgram(program: string, { path }: LoadedConfig, folders = ''): Promise<boolean> {
  const places = /[/\\]/.test(program)
    ? [path(program)]
    : folders.split(delimiter).map((folder) => join(folder, program));
  const found = await Promise.allSettled(places.map((place) => access(place, constants.X_OK)));
  return found.some(({ status }) => status === 'fulfilled');
}
