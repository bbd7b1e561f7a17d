import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import { isByHand } from '#core/restore/steps.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { type CreateStorage, listServers, NODE, type StorageSetting, type Workplace } from './storage.ts';

interface PgBackRestOptions {
  readonly at: 'time' | 'latest';
  /** Runs the printed commands. The servers then have other folders, so no later round can use pgBackRest. */
  readonly isByHand?: boolean;
}

/** The servers crash with the nodes, so each log ends with the segment that it has last archived. */
export const usePgBackRest =
  (options: PgBackRestOptions): CreateStorage =>
  async (setting) => {
    const { host, network } = setting;

    return {
      restores: options.at === 'time' ? 'time' : 'loss',
      toComponent: (role) => ({ postgres: host.toPgBackRestSource(network.getServer(role), network.getName(role)) }),
      async prepareLoss() {
        for (const { name } of listServers(setting)) await host.shell(`pgbackrest --stanza=${name} check`);
      },
      async lose() {
        await Promise.all(listServers(setting).map((server) => server.crash()));
      },
      recover({ time }, workplace) {
        const at = ['--at', options.at === 'time' ? time : 'latest'];
        return options.isByHand === true ? recoverByHand(setting, at, workplace) : workplace.recover(at);
      },
    };
  };

async function recoverByHand(setting: StorageSetting, at: readonly string[], workplace: Workplace): Promise<void> {
  await workplace.run(['restore', 'plan', '--node', NODE, ...at, '--out', 'plan']);
  const file = join(workplace.folder, 'plan', 'network.json');
  const { servers } = NetworkPlan.parse(JSON.parse(await readFile(file, 'utf8')));

  for (const { run } of (servers?.restore ?? []).filter((command) => !isByHand(command))) {
    await setting.host.shell(run);
    const [, stanza, folder] = /--stanza=(\S+) --pg1-path=(\S+)/.exec(run) ?? [];
    await listServers(setting)
      .find(({ name }) => name === stanza)
      ?.start(folder);
  }

  // The check exits with 3 while a server replays its log.
  const check = async () => (await workplace.tryRun(['restore', 'check', file])).exit !== 3 || undefined;
  await pollUntilDefined(check, 'the end of the replay', 2000);
  await workplace.run(['restore', 'check', file]);
  await workplace.startNodes();
}
