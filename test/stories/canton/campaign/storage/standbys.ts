import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { FailoverPlan } from '#core/replication/failover-plan.ts';
import type { CliResult } from '#test/support/cli/cli.ts';
import type { HostedServer } from '#test/support/postgres/database-host.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { cutOffOrderer, expectOrdererToHang, type Outcome } from './cut-off.ts';
import { type CreateStorage, listServers, type Workplace } from './storage.ts';

interface StandbyOptions {
  /** The orderer's standby is asynchronous, and is cut off at a moment that has this outcome. */
  readonly cutOff?: Outcome;
  /** Runs the printed commands. */
  readonly isByHand?: boolean;
}

const PLAN = 'failover.json';

/** Each server has a synchronous standby, and is lost. The network stays on the servers that replace them. */
export const useStandbys =
  ({ cutOff, isByHand = false }: StandbyOptions): CreateStorage =>
  async (setting) => {
    const { host, network, roles } = setting;
    const primaries = new Map(roles.map((role) => [role, network.getServer(role)]));
    const orderer = network.getServer('cantonbft');

    const standbys = new Map<HostedServer | undefined, HostedServer>();
    for (const primary of listServers(setting)) {
      standbys.set(primary, await host.addStandby(primary));
      if (cutOff !== undefined && primary === orderer) continue;
      await primary.sql('postgres', "ALTER SYSTEM SET synchronous_standby_names = 'standby'");
      await primary.sql('postgres', 'SELECT pg_reload_conf()');
    }

    const getStandby = (server: HostedServer) => standbys.get(server) ?? server;
    const switchNodes = () => network.replaceServers(getStandby);
    const config = { hasMoved: false };
    const switchConfig = () => Object.assign(config, { hasMoved: true });

    async function promoteByHand({ folder }: Workplace): Promise<void> {
      const { promote } = FailoverPlan.parse(JSON.parse(await readFile(join(folder, PLAN), 'utf8')));
      for (const { run } of promote) await host.shell(run);
      switchNodes();
    }

    /** First overrules the refusal, so that Canton can confirm its reason. Then follows its advice. */
    async function recoverAfterRefusal(workplace: Workplace): Promise<void> {
      const { exit, stdout } = await tryFailover(workplace);
      expect({ exit, stdout }).toEqual({ exit: 5, stdout: expect.stringContaining('would never deliver a block') });

      await planFailover(workplace, '--ignore-orderer');
      await promoteByHand(workplace);
      workplace.note(await expectOrdererToHang(network));
      for (const standby of standbys.values()) await standby.crash();

      const empty = await host.addServer(`${orderer.name}-empty`);
      network.replaceServers(() => empty);
      switchConfig();
      const advice = /ledgerhold (restore plan .*)/.exec(stdout)?.[1] ?? '';
      await workplace.run([...advice.split(' '), '--out', 'plan']);
      await workplace.recover([join('plan', 'network.json')]);
    }

    return {
      restores: cutOff === 'hang' ? 'backup' : 'loss',
      toComponent(role) {
        const database = network.getName(role);
        if (config.hasMoved) return { postgres: { url: network.getServer(role).url(database) } };

        const primary = primaries.get(role);
        const [url, standby] = [primary, standbys.get(primary)].map((server) => server?.url(database));
        return { postgres: { url }, replication: { standby: { url: standby } } };
      },
      async prepareLoss() {
        if (cutOff !== undefined) await cutOffOrderer(network, getStandby(orderer), cutOff);
      },
      async lose() {
        for (const primary of new Set(primaries.values())) await primary.crash();
      },
      async recover(_, workplace) {
        if (cutOff === 'hang') return recoverAfterRefusal(workplace);

        await planFailover(workplace);
        if (!isByHand) return workplace.recover([PLAN], { endpoints: switchNodes, sources: switchConfig });

        await promoteByHand(workplace);
        await workplace.run(['restore', 'check', PLAN]);
        await workplace.startNodes();
      },
    };
  };

/** The command exits with 3 while a standby replays its log. */
function tryFailover(workplace: Workplace, ...options: readonly string[]): Promise<CliResult> {
  const plan = async () => {
    const result = await workplace.tryRun(['restore', 'failover', '--out', PLAN, ...options]);
    return result.exit === 3 ? undefined : result;
  };
  return pollUntilDefined(plan, 'the end of the replay', 2000);
}

async function planFailover(workplace: Workplace, ...options: readonly string[]): Promise<void> {
  const { exit, stdout, stderr } = await tryFailover(workplace, ...options);
  if (exit !== 0) throw new Error(`ledgerhold restore failover exited with ${exit}:\n${stdout}${stderr}`);

  for (const [gap] of stdout.matchAll(/lacks \d+ blocks?/g)) workplace.note(`predicted: the orderer ${gap}`);
}
