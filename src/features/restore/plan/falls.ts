import { defineError, ignoreError } from '#core/errors.ts';
import { formatIsoSeconds, formatSetId } from '#core/names.ts';
import { type Loss } from '#core/restore/plan-notices.ts';
import type { Point } from '#core/restore/points.ts';
import type { LoggedServer } from '#core/restore/server-steps.ts';
import { formatPositionDrop, type Rollback } from '#core/sets/rollback.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { readManifestIfIntact } from '#vault/logs/manifests.ts';
import type { Backup } from '#vault/sets/catalogue.ts';
import { listFallsOfStates, type StateTimes } from '#vault/sets/falls.ts';
import { adviseTimeBeforeFall } from '#vault/sets/last-seen.ts';
import { readSetRecoveryPoint } from '#vault/sets/recovery-point.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import type { ConfiguredPart } from '../survey/parts.ts';

// After a node has gone back, its newest state and the last backup from before each have something that the other lacks.

export const FallNotAccepted = defineError('FallNotAccepted', 'refused');

/** What a plan restores of one node. */
export interface PlannedState {
  readonly node: string;
  readonly times: StateTimes;
  /** Undefined if it comes from transaction logs. */
  readonly backup?: Pick<Backup, 'id' | 'sealedAt' | 'takenAt'>;
}

export function toStateAtPoints(node: string, points: ReadonlyMap<string, Pick<Point, 'at'>>): PlannedState {
  return { node, times: new Map([...points].map(([component, { at }]) => [component, at])) };
}

/** One for each node that has a database on these servers. */
export function listStatesOfServers(
  parts: readonly ConfiguredPart[],
  servers: readonly LoggedServer[],
): PlannedState[] {
  const times = new Map<string, Map<string, number>>();
  for (const { id, node, component } of parts) {
    const server = servers.find((each) => each.parts.includes(id));
    if (server !== undefined) times.set(node, (times.get(node) ?? new Map()).set(component, server.at));
  }
  return [...times].map(([node, ofNode]) => ({ node, times: ofNode }));
}

/** `wanted`: the components to restore; default: all. */
export function toStateOfBackup(backup: Backup, wanted: readonly string[] | undefined): PlannedState {
  const [node = ''] = backup.id.split('/');
  const components = wanted ?? backup.status.manifest?.components.map(({ component }) => component) ?? [];
  return { node, backup, times: new Map(components.map((component) => [component, Date.parse(backup.sealedAt)])) };
}

/** A run that plans again after its stop continues with the choice that it began with. */
function hasChosenState({ set, to, at = 'latest', stage }: RestorePlanRequest): boolean {
  return set !== undefined || to !== undefined || at !== 'latest' || stage === 'stopped';
}

/** Rejects with `FallNotAccepted` if the state continues from a fall, and the operator has not chosen it. */
export async function assertNoUnchosenFall(
  vault: Vault,
  request: RestorePlanRequest,
  state: PlannedState,
): Promise<void> {
  if (hasChosenState(request)) return;
  const falls = await listFallsOfStates(vault, state.node, state.times);
  const [oldest] = falls;
  if (oldest === undefined) return;

  const isNetwork = request.lost !== undefined;
  const earlier = await Promise.all(falls.map((fall) => describeKeptBackup(vault, fall, isNetwork)));
  const choices = [...earlier, describeFallenState(state, falls, isNetwork)];
  const losses = choices.map(({ name, loss }) => `A restore of ${name} loses ${loss}`);
  const options = choices.map(({ name, option }) => `\`${option}\` for ${name}`);
  const instead = request.at === undefined ? '' : ' in place of `--at latest`';

  // The page has the same command, which stands for the first option.
  const byLog = await adviseTimeBeforeFall({ vault, lookupProtocol: getProtocol }, oldest, request.lost);
  const advice =
    byLog === undefined
      ? `Run this again with ${options.join(', or ')}`
      : `${byLog} Otherwise, run this again with ${options.slice(1).join(', or ')}`;

  throw new FallNotAccepted(
    [`${state.node} has gone back without a recorded restore: ${formatDrops(falls)}`, ...losses].join('. '),
    `${advice}${instead}. If the node was meant to go back, run \`ledgerhold accept-rollback --node ${state.node}\` first instead.`,
  );
}

interface StateChoice {
  readonly name: string;
  readonly loss: string;
  /** The option that chooses it. */
  readonly option: string;
}

const formatDrops = (falls: readonly Rollback[]): string =>
  falls.flatMap(({ drops }) => drops.map(formatPositionDrop)).join(', ');

const formatKeptBackups = (falls: readonly Rollback[]): string =>
  falls.map(({ node, seq }) => formatSetId(node, seq)).join(' and ');

/** A network's plan takes no `--set`, because it chooses a backup for each database. */
async function describeKeptBackup(vault: Vault, { node, seq }: Rollback, isNetwork: boolean): Promise<StateChoice> {
  const name = formatSetId(node, seq);
  const manifest = (await readManifestIfIntact(vault, node, seq).catch(ignoreError(ColdObject)))?.value;
  if (manifest === undefined) return { name, loss: 'the changes after it', option: `--set ${name}` };

  const loss = `the changes after ${formatIsoSeconds(Date.parse(await readSetRecoveryPoint(vault, manifest)))}`;
  return { name, loss, option: isNetwork ? `--to ${manifest.sealedAt}` : `--set ${name}` };
}

function describeFallenState({ backup, times }: PlannedState, falls: readonly Rollback[], isNetwork: boolean) {
  const since = formatIsoSeconds(backup === undefined ? Math.min(...times.values()) : Date.parse(backup.takenAt));
  const loss = `what only ${formatKeptBackups(falls)} has, and the changes after ${since}`;
  if (backup === undefined)
    return { name: 'the log’s end', loss, option: `--at ${formatIsoSeconds(Math.max(...times.values()))}` };

  return { name: backup.id, loss, option: isNetwork ? `--to ${backup.sealedAt}` : `--set ${backup.id}` };
}

/** For the losses of a plan whose state the operator has chosen. */
export async function describeFallLosses(vault: Vault, { node, times }: PlannedState): Promise<Loss[]> {
  const falls = await listFallsOfStates(vault, node, times);
  if (falls.length === 0) return [];
  const message = `what only ${formatKeptBackups(falls)} has, from before ${node} went back: ${formatDrops(falls)}`;
  return [{ code: 'BEFORE_ROLLBACK', message }];
}
