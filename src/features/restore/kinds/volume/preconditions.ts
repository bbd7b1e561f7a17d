import { readOrElse } from '#core/errors.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { CLAIM_FACT, getVolumeSnapshotId } from '#core/sets/volumes.ts';
import { openDecryption } from '#features/shared/decryption.ts';
import { openPlanVault } from '#features/shared/vaults.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { openMaintenanceSession } from '#io/postgres/servers/database-server.ts';
import { parseMajorVersion } from '#io/postgres/tool-folder.ts';
import { KubectlFailed } from '#io/volumes/errors.ts';
import { createKubectl } from '#io/volumes/kubectl.ts';
import { listPods } from '#io/volumes/preflight.ts';
import { describeClaim } from '#io/volumes/replace-claim.ts';
import { formatVolumeLocation } from '#protocols/schema/volumes.ts';
import type { PlannedSet, RunCondition, RunState } from '../../contracts/recovery.ts';
import type { RecoveredNode } from '../../deployment/node.ts';
import { isOverruled } from '../../shared/confirmations.ts';
import { ConditionFailed } from '../../shared/run-errors.ts';
import { readOrWarn } from '../../shared/unread.ts';
import { prepareReplacements } from './claims.ts';
import { findConfiguredVolume } from './steps.ts';

const GO_BACK = 'Choose a backup from after that change with --set, or revert the change';

/** Refuses, while the node still runs, a snapshot that could not be restored, or that its server would not start from. */
export function listVolumeConditions(node: RecoveredNode): RunCondition[] {
  return node.sets.flatMap((set) => {
    const { plan, manifest } = set;
    const components = plan.components
      .map(({ component }) => component)
      .filter((component) => getVolumeSnapshotId(manifest, component) !== undefined);
    if (components.length === 0 || node.prepared === undefined) return [];

    const id = `snapshots-${plan.node}-${plan.seq}`;
    const title = `the server of ${node.name} can start from the volume snapshots of ${plan.set}`;
    // A person replaces all volumes of a backup that has one in EBS.
    const areClaims = components.every((component) => manifest.facts[`${component}.${CLAIM_FACT}`] !== undefined);

    const check = async (run: RunState): Promise<StepCheck> => {
      if (areClaims) for (const component of components) assertSameClaim(node, set, component, title);

      const [found] = await Promise.all([
        mapConcurrent(components, (component) => findServerChange(run, node, set, component)),
        areClaims && assertClaimsReplaceable(run, node, set),
      ]);
      const changes = found.flatMap((each) => each ?? []).join('; ');
      return changes === '' || isOverruled(run, id, changes) ? DONE : notDone(changes);
    };
    const read = (run: RunState) =>
      readOrElse(
        () => check(run),
        (failure) => {
          if (failure instanceof KubectlFailed) return cannotTell(failure.message);
          throw failure;
        },
      );
    const remedy = `${GO_BACK}. If you will revert it after the stop, before PostgreSQL starts again, add --done ${id}.`;
    return [{ id, title, read, remedy }];
  });
}

/** A claim is replaced under its own name, so a server on another claim would keep its data. */
function assertSameClaim({ config }: RecoveredNode, { manifest }: PlannedSet, component: string, title: string): void {
  const backedUp = manifest.facts[`${component}.${CLAIM_FACT}`];
  const volume = findConfiguredVolume(config, [component]);
  const present = volume === undefined ? 'no volume' : formatVolumeLocation(volume);
  if (present === backedUp) return;

  throw new ConditionFailed(
    { title, remedy: `${GO_BACK}: name ${backedUp} as \`volume\` in the config, and have the server mount it again.` },
    `the snapshot is of the claim ${backedUp}, and the config now has ${present} for ${component}`,
  );
}

/** Makes the checks of the step that replaces the claims, and rejects like it. */
async function assertClaimsReplaceable({ ctx, identity }: RunState, node: RecoveredNode, { plan }: PlannedSet) {
  const options = { vault: await openPlanVault(ctx, plan), decrypt: await openDecryption(ctx, identity) };
  for (const [name, replacement] of await prepareReplacements(ctx, plan, node.config, options)) {
    if (replacement.adopted.length > 0)
      ctx.report({ type: 'progress', message: `The recovery replaces ${describeClaim(name, replacement)}.` });
  }
}

/** How a component's server has changed since the backup. Undefined if it has not, or if nothing of it is left. */
async function findServerChange(
  { ctx }: RunState,
  node: RecoveredNode,
  { manifest }: PlannedSet,
  component: string,
): Promise<string | undefined> {
  const source = node.prepared?.databases.get(component);
  if (source === undefined) return undefined;

  // The database itself may be lost.
  const askServer = async () => {
    await using session = await openMaintenanceSession(parseConnection(source), { environment: ctx.childEnv });
    return await session.queryRows('SELECT host(inet_server_addr()), version()');
  };
  const volume = findConfiguredVolume(node.config, [component]);
  const claim = volume !== undefined && 'claim' in volume ? volume : undefined;
  const [rows, pods] = await Promise.all([
    readOrWarn(ctx, `whether the server of ${component} has changed since the backup`, askServer),
    claim === undefined ? [] : listPods(claim.claim, createKubectl(claim, ctx.childEnv, ctx.signal)),
  ]);
  const [address, version] = rows?.[0] ?? [];

  const servers = selectServerPods(node, pods, address ?? '');
  const [pod] = servers;
  if (pod !== undefined && !servers.some(({ hasClaim }) => hasClaim))
    return `the server of ${component} is now the pod ${pod.name}, which mounts ${pod.otherClaims.join(' and ') || 'no claim'} instead of ${claim?.claim}`;
  // Through a forwarded port, the server's address is that of no pod.
  if (rows !== undefined && pods.length > 0 && !pods.some(({ hasClaim }) => hasClaim))
    return `the server of ${component} answers, but no pod mounts ${claim?.claim}`;

  const [backedUp, present] = [manifest.facts[`${component}.server`], version].map((each) =>
    typeof each === 'string' ? parseMajorVersion(each) : undefined,
  );
  if (backedUp === undefined || present === undefined || backedUp === present) return undefined;
  return `the snapshot of ${component} is of PostgreSQL ${backedUp}, and its server now runs version ${present}`;
}

type Pods = Awaited<ReturnType<typeof listPods>>;

/** The pods with the server's address. Without one, those of the deployment's PostgreSQL, if all of it has pods. */
function selectServerPods({ deployment }: RecoveredNode, pods: Pods, address: string): Pods {
  const answering = pods.filter(({ addresses }) => addresses.includes(address));
  if (answering.length > 0) return answering;

  const deployed = (deployment.kubernetes?.postgres ?? []).map((statefulSet) =>
    pods.filter(({ name }) => name.replace(/-\d+$/, '') === statefulSet),
  );
  return deployed.some((each) => each.length === 0) ? [] : deployed.flat();
}
