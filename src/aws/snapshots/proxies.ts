import { DescribeDBProxyTargetsCommand, paginateDescribeDBProxies, type RDSClient } from '@aws-sdk/client-rds';
import type { SnapshotKind } from '../../core/snapshots/snapshots.ts';
import { callRds, callRdsIgnoringError } from './errors.ts';

const TARGET_TYPES = { instance: 'RDS_INSTANCE', cluster: 'TRACKED_CLUSTER' };

/** A database does not name its proxies, so this asks each proxy of the Region for its targets. */
export async function listProxiesOfDatabase(client: RDSClient, kind: SnapshotKind, id: string): Promise<string[]> {
  const pages = await callRds('the list of proxies', () => Array.fromAsync(paginateDescribeDBProxies({ client }, {})));
  const names: string[] = [];
  for (const { DBProxyName: name = '', EngineFamily } of pages.flatMap(({ DBProxies = [] }) => DBProxies)) {
    if (EngineFamily !== 'POSTGRESQL') continue;
    const command = new DescribeDBProxyTargetsCommand({ DBProxyName: name });
    const { Targets = [] } = (await callRdsIgnoringError(name, 'DBProxyNotFound', () => client.send(command))) ?? {};
    if (Targets.some(({ Type, RdsResourceId }) => Type === TARGET_TYPES[kind] && RdsResourceId === id))
      names.push(name);
  }
  return names;
}
