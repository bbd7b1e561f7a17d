import { expect, test } from '@jest/globals';
import { ComponentName, NodeName } from '#core/names.ts';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { listDumpAddressChanges } from '#features/restore/kinds/dump/moves.ts';
import { listRdsAddressChanges } from '#features/restore/kinds/rds/target.ts';
import {
  recordAddressesReplacedByFailover,
  recordAddressesReplacedByRestore,
} from '#features/restore/records/moves.ts';
import { tryRecordRestore } from '#features/restore/records/record.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { getProtocol } from '#protocols/registry.ts';
import { loadTestContext } from '#test/support/context.ts';
import { type DeployedNetwork, deployToFakeRds } from '#test/support/restore/deployed-rds.ts';
import { buildToyRun, createToySteps } from '#test/support/sets/toy-sets.ts';

const BANK = { node: NodeName.parse('bank'), component: ComponentName.parse('participant') };
const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret';

const inFargate = (url: string): string => `  - name: bank
    protocol: canton
    vpc: { id: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }
    fargate: { cpu: 1024, memory: 2048 }
    components: { participant: { postgres: { url: ${url} } } }
`;

async function openContext({ folder, vault, now }: DeployedNetwork) {
  const ctx = await loadTestContext({ cwd: folder, env: {}, clock: { now } });
  return { ctx, vault };
}

/** The name of the error that ends a run. The stack has no place for tasks, so one that is not refused ends at its dump. */
const endOfRun = (network: DeployedNetwork): Promise<string> =>
  network.backUp('bank').then(
    () => 'sealed',
    (error: Error) => error.name,
  );
const NOT_REFUSED = 'NotInLambda';

test.each([
  ['another server', 'postgres://node@lost.internal/ledger', 'postgres://lost.internal/ledger'],
  [
    'another secret',
    `{ secretsManager: '${SECRET}:lost-AbCdEf' }`,
    `an address that is a secret: ${SECRET}:lost-AbCdEf`,
  ],
])(
  'after a restore moves a database to %s, a backup on AWS of the old database is refused',
  async (_, url, captured) => {
    await using network = await deployToFakeRds(inFargate(url));
    const { vault, keys, now } = network;
    const components = [{ component: BANK.component, role: 'participant' }];
    const steps = createToySteps(
      { vault, keys, now, protocol: getProtocol('canton') },
      buildToyRun('first', {
        network: 'acme' as RestorePlan['network'],
        node: BANK.node,
        protocol: 'canton',
        components,
      }),
    );
    steps.ports.captures.source = () => ({ kind: 'postgres', at: captured });
    await steps.claim();
    await steps.capture();
    await steps.seal();
    const planned = { component: BANK.component, target: { kind: 'database' } };
    const plan = { network: 'acme', node: 'bank', components: [planned] } as unknown as RestorePlan;
    const record = async () => {
      const context = await openContext(network);
      const prepared = { node: requireNamedOrOnlyNode(context.ctx.config, 'bank'), databases: new Map() };
      await recordAddressesReplacedByRestore(context, plan, prepared as unknown as PreparedNode, [
        listRdsAddressChanges,
        listDumpAddressChanges,
      ]);
      return context;
    };

    await record();
    expect(await endOfRun(network)).toBe(NOT_REFUSED);
    await network.editConfig('lost', 'new');
    const { ctx } = await record();
    expect(await endOfRun(network)).toBe('SourceReplaced');
    await tryRecordRestore(ctx, vault, plan, { act: 'undone', databases: [] });
    expect(await endOfRun(network)).toBe(NOT_REFUSED);
    network.deploy();
    expect(await endOfRun(network)).toBe('SourceReplaced');
  },
);

test('after a failover, backups of the old primary database are refused until it is the primary again', async () => {
  await using network = await deployToFakeRds(inFargate('postgresql://node@Primary.internal/ledger?sslmode=require'));
  const { ctx } = await openContext(network);
  const failOver = (from: string, to: string) => {
    const address = (host: string) => `postgres://${host}.internal:5432/ledger`;
    const plan = { moves: [{ id: 'bank/participant', from: address(from), to: address(to) }] };
    return recordAddressesReplacedByFailover(ctx, plan as unknown as FailoverPlan, [BANK]);
  };
  await failOver('primary', 'standby');
  expect(await endOfRun(network)).toBe('SourceReplaced');
  await failOver('standby', 'primary');
  expect(await endOfRun(network)).toBe(NOT_REFUSED);
  await network.editConfig('Primary', 'standby');
  network.deploy();
  expect(await endOfRun(network)).toBe('SourceReplaced');
});
