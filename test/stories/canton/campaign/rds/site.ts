import { queryInstance } from '#test/stories/campaign/rds/instances.ts';
import { recoverByWorkflow } from '#test/stories/campaign/rds/workflow.ts';
import type { Backup } from '#test/stories/campaign/rounds.ts';
import type { ExampleApp } from '#test/support/emulators/example-app.ts';
import { followPlan, installPrograms, openShell, type Shell } from '../by-hand.ts';
import type { DatabaseServer } from '../database-server.ts';
import type { Network } from '../network.ts';
import { createOperator, type RecoveryListener } from '../operator.ts';
import type { Site } from '../site.ts';
import { NODE, type Target } from '../storage/storage.ts';
import { getInstance, openInstance } from './deployment.ts';

type Recover = (target: Target, listener: RecoveryListener) => Promise<void>;

/** The deployed workflow takes the backups. A round loses every database, and the instances survive. */
export const createRdsSite = (example: ExampleApp, network: Network, recover: Recover): Site => ({
  network,
  roles: network.roles,
  storage: {
    restores: 'backup',
    async lose() {
      for (const role of network.roles)
        await queryInstance(
          example,
          getInstance(role),
          `DROP DATABASE ${network.getName(role)} WITH (FORCE)`,
          'postgres',
        );
    },
  },
  backUp: () => backUp(example),
  recover,
});

async function backUp(example: ExampleApp): Promise<Backup> {
  const startedAt = performance.now();
  const result = await example.runOnCall('backup', '--node', NODE);
  if (result.ok !== true) throw new Error(`the backup has failed: ${JSON.stringify(result)}`);

  const seconds = Math.round((performance.now() - startedAt) / 1000);
  return { set: result.set, verdict: result.verdict, warnings: result.warnings ?? [], seconds };
}

export const recoverWithWorkflow =
  (example: ExampleApp, network: Network): Recover =>
  async ({ set }, listener) => {
    const { operator } = createOperator(network, listener);

    const { result } = await recoverByWorkflow(example, { node: NODE, set }, async (step, report) => {
      const perform = operator[step];
      if (perform === undefined) throw new Error(`the recovery waits at an unexpected step: ${JSON.stringify(report)}`);
      await perform();
    });
    listener.note(`outcome ${result.outcome}`);
  };

/** Only `restore run` swaps the names, so the nodes move to new endpoints. The stack keeps the old ones, so no round can follow. */
export const recoverByHand =
  (example: ExampleApp, network: Network, stack: AsyncDisposableStack): Recover =>
  async ({ set }, listener) => {
    const { home, env } = example.onCall;
    const run = openShell(home, await installPrograms(home, { PATH: process.env['PATH'], ...env, HOME: home }));
    let printed = '';
    const shell: Shell = async (command) => {
      const stdout = await run(command);
      printed += stdout;
      return stdout;
    };

    async function switchEndpoints(): Promise<void> {
      const servers = new Map<DatabaseServer, DatabaseServer>();
      for (const role of ['participant', 'sequencer'] as const) {
        const endpoint = new RegExp(`- ${role}: (\\S+):\\d+ \\(`).exec(printed)?.[1];
        if (endpoint === undefined) throw new Error(`no endpoint of ${role} was printed:\n${printed}`);
        servers.set(network.getServer(role), await openInstance(example, getInstance(role), stack, endpoint));
      }
      network.replaceServers((server) => servers.get(server) ?? server);
    }

    // No deployment follows, so the app needs no edits.
    const edits = { [`retain-${NODE}`]: () => {}, [`sources-${NODE}`]: () => {} };
    const steps = { ...createOperator(network, listener).operator, ...edits, [`endpoints-${NODE}`]: switchEndpoints };
    await followPlan(`ledgerhold --stack Ledger restore plan --set ${set} --new-names`, shell, steps);
  };
