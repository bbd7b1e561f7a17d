import { readOrElse, tryRead } from '#core/errors.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import { cannotTell, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { SnapshotKind } from '#core/snapshots/snapshots.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import type { DatabaseClient } from '#io/postgres/servers/clients.ts';
import { mayBeNode } from '../../deployment/clients.ts';

/** Rejects if RDS does not tell, as for a role without `rds:DescribeDBProxies`. */
async function queryProxies(ctx: LoadedConfig, kind: SnapshotKind, id: string): Promise<string[]> {
  const { openSnapshotRestorer } = await import('#aws/snapshots/open.ts');
  return openSnapshotRestorer(ctx.config.aws?.region).listProxies(kind, id);
}

/**
 * An RDS Proxy keeps the connections of a stopped node for up to a day, under the node's own user. Behind one, only a
 * client that is writing shows that the node runs.
 */
export async function omitPooledClients(
  ctx: LoadedConfig,
  { kind, id }: { readonly kind: SnapshotKind; readonly id: string },
  all: DatabaseClient[],
): Promise<{ readonly clients: DatabaseClient[]; readonly unknown?: string }> {
  const clients = all.filter((client) => !mayBeNode(client) || client.isWriting === true);
  if (clients.length === all.length) return { clients: all };

  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- without a known proxy, every client counts as the node
  const [proxy] = await readOrElse(
    () => queryProxies(ctx, kind, id),
    () => [],
  );
  if (proxy === undefined) return { clients: all };
  // A node that bypasses the proxy is among these, and only a person can recognise its address.
  const idle = all.filter((client) => !clients.includes(client)).map(({ text }) => text);
  return {
    clients,
    unknown: `the RDS Proxy ${proxy} keeps connections open also after the node has stopped. Check that these come from the proxy: ${idle.join('; ')}`,
  };
}

/** Through such a proxy the node would write to the old database. The name alone does not prove that a proxy has moved. */
export async function checkProxiesMoved(ctx: LoadedConfig, targets: readonly RdsTarget[]): Promise<StepCheck> {
  let hasProxy = false;
  for (const { snapshot, replaces } of targets) {
    if (replaces === undefined) continue;

    const ofOld = await tryRead(() => queryProxies(ctx, snapshot.kind, replaces.keptAs));
    if (ofOld.failure !== undefined) return cannotTell(ofOld.failure.message);

    const [proxy] = ofOld.value;
    if (proxy !== undefined) return notDone(`the RDS Proxy ${proxy} still leads to ${replaces.keptAs}`);
    hasProxy ||= (await queryProxies(ctx, snapshot.kind, replaces.id)).length > 0;
  }
  return cannotTell(hasProxy ? 'RDS does not show whether a proxy’s target was registered again' : undefined);
}
