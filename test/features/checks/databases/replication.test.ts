import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';
import type { RdsReplicationInfo } from '#core/replication/rds-replication.ts';
import { SourceUnusable } from '#core/snapshots/rds.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { createReplicationCheck } from '#features/checks/databases/replication.ts';
import { canton } from '#protocols/canton/canton.ts';

const text = `
network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes:
  - name: p-1
    protocol: canton
    components:
      app: { rds: app-1 }
      participant: { rds: ledger-1, replication: { mode: synchronous } }
      mediator: { rdsCluster: mediator-1 }
      sequencer: { rds: sequencer-1 }
`;

async function found(natures: Readonly<Record<string, RdsReplicationInfo>>): Promise<string[]> {
  const config = parseConfig('ledgerhold.yaml', text);
  const nodes = config.nodes.map((node) => ({ node, protocol: canton, databases: new Map() }));
  const context = { childEnv: {}, config, nodes } as unknown as CheckContext;
  const check = createReplicationCheck(async () => async ({ id }) => {
    const nature = natures[id];
    if (nature === undefined) throw new SourceUnusable(`no ${id}`, 'Correct it.');
    return nature;
  });
  return (await check.run(context)).map(({ level, text: reported }) => `${level} ${reported}`);
}

const instance = (multiAz: boolean, engine = 'postgres') => ({ engine, multiAz, replicas: [] });

test('synchronous replication is checked for RDS PostgreSQL, but not other engines or missing databases', async () => {
  const natures = {
    'ledger-1': instance(false),
    'mediator-1': instance(false, 'aurora-postgresql'),
    'sequencer-1': instance(true, 'oracle-ee'),
  };
  expect(await found(natures)).toEqual([
    'fail p-1/participant: the config says synchronous replication, but it has no standby (ledger-1 is in a single availability zone)',
    'ok p-1/mediator: synchronous, the storage of Aurora cluster mediator-1 has every commit',
    'warn p-1/sequencer: the replication of oracle-ee is not checked',
  ]);
  expect(await found({ 'sequencer-1': instance(true) })).toEqual([
    'ok p-1/sequencer: synchronous, sequencer-1 is a Multi-AZ instance',
  ]);
});
