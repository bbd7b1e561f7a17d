import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { waitFor } from '#scripts/emulator/poll.ts';
import { createSupervisor } from '../../canton/supervisor.ts';
import { AUDIENCE } from './config.ts';

/** The `bin/canton` of Canton 3.8, and the `bin/splice-node` of Splice. */
export interface Programs {
  readonly canton: string;
  readonly splice: string;
}

/** A process of Canton or Splice. As in ECS, it is started again if it ends by itself. */
export interface Daemon {
  /** Does not wait. It has no effect on a process that runs. */
  start(config: string): Promise<void>;
  /** Rejects if the process crashes before `url` answers with 200. */
  waitUntilReady(url: string): Promise<void>;
  kill(): Promise<void>;
}

/** A first start migrates the databases and uploads the packages. */
const START_MINUTES = 20;

/** Splice's apps read it at their start, whatever their config says. */
const AUDIENCE_VARIABLE = `SPLICE_APP_VALIDATOR_LEDGER_API_AUTH_AUDIENCE=${AUDIENCE}`;

/** The process has its config and its log in `folder`. */
export function createDaemon(program: string, folder: string): Daemon {
  const configFile = join(folder, 'node.conf');
  const logging = ['--log-level-canton=WARN', '--log-file-name', join(folder, 'node.log')];
  const command = [program, 'daemon', '--no-tty', '-c', configFile, ...logging];
  const supervisor = createSupervisor('env', [AUDIENCE_VARIABLE, ...command], folder);
  let crashesAtStart = 0;

  return {
    async start(config) {
      await mkdir(folder, { recursive: true });
      await writeFile(configFile, config, { mode: 0o600 });
      crashesAtStart = supervisor.crashes;
      await supervisor.start();
    },
    async waitUntilReady(url) {
      const probe = async () => {
        supervisor.assertNoCrashSince(crashesAtStart);
        const response = await fetch(url).catch(() => undefined);
        await response?.body?.cancel();
        return response?.ok === true || undefined;
      };
      await waitFor(url, probe, undefined, START_MINUTES);
    },
    kill: () => supervisor.kill(),
  };
}
