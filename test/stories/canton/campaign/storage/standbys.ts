import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FailoverPlan } from '../../../../../src/core/replication/failover-plan.ts';
import type { HostedServer } from '../../../../support/postgres/database-host.ts';
import { pollUntilDefined } from '../../../../support/processes.ts';
import { type CreateStorage, listServers, type Workplace } from './storage.ts';

interface StandbyOptions {
  /** The orderer's standby is asynchronous, and receives nothing for the last seconds. */
  readonly isOrdererCutOff?: boolean;
  /** Runs the printed commands. */
  readonly isByHand?: boolean;
}

const PLAN = 'failover.json';

/** Each server has a synchronous standby, and is lost. The network stays on the promoted standbys. */
export const useStandbys =
  ({ isOrdererCutOff = false, isByHand = false }: StandbyOptions): CreateStorage =>
  async (setting) => {
    const { host, network, roles } = setting;
    const primaries = new Map(roles.map((role) => [role, network.getServer(role)]));
    const cutOff = isOrdererCutOff ? primaries.get('cantonbft') : undefined;

    const standbys = new Map<HostedServer | undefined, HostedServer>();
    for (const primary of listServers(setting)) {
      standbys.set(primary, await host.addStandby(primary));
      if (primary === cutOff) continue;
      await primary.sql('postgres', "ALTER SYSTEM SET synchronous_standby_names = 'standby'");
      await primary.sql('postgres', 'SELECT pg_reload_conf()');
    }

    const switchNodes = () => network.replaceServers((server) => standbys.get(server) ?? server);
    const config = { hasMoved: false };

    return {
      restores: 'loss',
      toComponent(role) {
        const primary = primaries.get(role);
        const [url, standby] = [primary, standbys.get(primary)].map((server) => server?.url(network.getName(role)));
        if (config.hasMoved) return { postgres: { url: standby } };
        return { postgres: { url }, replication: { standby: { url: standby } } };
      },
      prepareLoss: async () => standbys.get(cutOff)?.crash(),
      async lose() {
        for (const primary of new Set(primaries.values())) await primary.crash();
        await standbys.get(cutOff)?.start();
      },
      async recover(_, workplace) {
        await planFailover(workplace);
        if (!isByHand)
          return workplace.recover([PLAN], {
            endpoints: switchNodes,
            sources: () => Object.assign(config, { hasMoved: true }),
          });

        const { promote } = FailoverPlan.parse(JSON.parse(await readFile(join(workplace.folder, PLAN), 'utf8')));
        for (const { run } of promote) await host.shell(run);
        await workplace.run(['restore', 'check', PLAN]);
        switchNodes();
        await workplace.startNodes();
      },
    };
  };

/** The command exits with 3 while a standby replays its log. */
async function planFailover(workplace: Workplace): Promise<void> {
  const plan = async () => {
    const result = await workplace.tryRun(['restore', 'failover', '--out', PLAN]);
    return result.exit === 3 ? undefined : result;
  };
  const { exit, stdout, stderr } = await pollUntilDefined(plan, 'the end of the replay', 2000);
  if (exit !== 0) throw new Error(`ledgerhold restore failover exited with ${exit}:\n${stdout}${stderr}`);

  for (const [gap] of stdout.matchAll(/lacks \d+ blocks?/g)) workplace.note(`predicted: the orderer ${gap}`);
}
