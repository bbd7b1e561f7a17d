import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SetBackupJson } from '#features/backup/sets/json.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { type CliResult, runCli } from '#test/support/cli/cli.ts';
import { type Operator, recover } from '#test/support/restore/recover.ts';
import type { Backup } from '../../campaign/rounds.ts';
import { KEY } from '../operator.ts';
import { ADMIN_USER, AUDIENCE, SCAN_URL } from './config.ts';
import { NODE } from './deployment.ts';
import type { Recovered } from './restore.ts';

/** These are about the test's vault, login and storage, and say nothing about one backup. */
const ABOUT_THE_SETUP = / is on the node’s own host:|\(auth: unsafe\)|^the vault has no data of /;

/** A folder with a config, its keys and its vault. */
export interface Workplace {
  readonly folder: string;
  run(args: readonly string[]): Promise<CliResult>;
  backUp(...options: readonly string[]): Promise<Backup>;
  /** Runs `restore run` without a choice of backup or time. The node must be down. */
  recover(operator: Operator): Promise<Recovered>;
}

export interface NodeSettings {
  readonly protocol: 'splice' | 'splice-sv';
  /** Of the app that gives the identities. */
  readonly url: string;
  readonly components: object;
}

export async function createWorkplace(
  folder: string,
  { url, ...settings }: NodeSettings,
  env: NodeJS.ProcessEnv = {},
): Promise<Workplace> {
  await mkdir(folder);
  const { identity, recipient } = await generateAgeIdentity();
  await writeFile(join(folder, 'identity.txt'), identity, { mode: 0o600 });
  await generateSigningKeyFile(join(folder, 'signing-key.pem'));

  const identities = { url, auth: { unsafe: { user: ADMIN_USER, audience: AUDIENCE } } };
  const keys = { encryption: { recipients: [recipient] }, signing: { keyFile: './signing-key.pem' } };
  const nodes = [{ name: NODE, identities, scan: SCAN_URL, ...settings }];
  const config = { network: 'acme', vault: { folder: './vault' }, ...keys, nodes };
  await writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify(config));

  const variables = { ...process.env, ...env, XDG_STATE_HOME: join(folder, 'state') };
  const run = (args: readonly string[]) => runCli(args, { cwd: folder, env: variables });
  return {
    folder,
    run,
    async backUp(...options) {
      const startedAt = performance.now();
      const { exit, stdout, stderr } = await run(['backup', ...options, '--json']);
      if (exit !== 0) throw new Error(`the backup has failed:\n${stdout}${stderr}`);

      const { set, verdict, warnings } = SetBackupJson.parse(JSON.parse(stdout));
      const ofBackup = warnings.filter((warning) => !ABOUT_THE_SETUP.test(warning));
      return { set, verdict, warnings: ofBackup, seconds: Math.round((performance.now() - startedAt) / 1000) };
    },
    async recover(operator) {
      // No DAR or key is ever added.
      const steps = { [`stop-${NODE}`]: () => {}, [`additions-${NODE}`]: () => {}, ...operator };
      const { asked, wallets, notices } = await recover(run, [...KEY, '--stay', '1 second'], steps);
      return { steps: asked, facts: [], wallets, notices, mayPayTwice: false };
    },
  };
}
