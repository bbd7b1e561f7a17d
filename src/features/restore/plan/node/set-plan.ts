import { randomUUID } from 'node:crypto';
import { toInstant } from '../../../../core/names.ts';
import { getIfChecked, listUnchecked } from '../../../../core/restore/faults.ts';
import { buildRestorePlan, PartialRestore, type PlanInput, type RestorePlan } from '../../../../core/restore/plan.ts';
import type { CurrentNames } from '../../../../core/restore/targets.ts';
import type { Vault } from '../../../../core/vault.ts';
import { sha256 } from '../../../../io/digest.ts';
import { getProtocol } from '../../../../protocols/registry.ts';
import type { Backup } from '../../../../vault/sets/catalogue.ts';
import { compareWithConfig } from '../../../../vault/sets/config-facts.ts';
import type { VerifiedSet } from '../../../../vault/verify/verified-set.ts';
import { listAllSourceAddresses } from '../../../backup/source-addresses.ts';
import { requireNamedOrOnlyNode } from '../../../shared/config.ts';
import type { Context, VaultContext } from '../../../shared/context.ts';
import type { PlannedPart, Planning } from '../../kinds/kind.ts';
import { RESTORE_KINDS } from '../../kinds/kinds.ts';
import { prepareNodeWithCapturedNameFallback } from '../prepare-stopped.ts';
import { findChangesSinceBackup } from './changes.ts';

/** The parts of a request that affect the plan for a chosen set. */
export interface SetPlanOptions {
  readonly only?: string;
  /** Whether the user has asked for the transaction logs. */
  readonly usesLogs?: boolean;
  /** The components to restore, already found consistent with all databases that are not restored. */
  readonly fitting?: readonly string[];
  readonly identity?: string | undefined;
}

export interface ChosenSet {
  readonly backup: Backup;
  readonly set: VerifiedSet;
  readonly accepted: RestorePlan['accepted'];
  readonly vault: Vault;
  readonly now: Date;
}

/**
 * Builds the plan for a set, and reads the names that its databases would get now. `configured` is undefined if the
 * node is planned without a config.
 */
export async function buildSetPlan(
  ctx: VaultContext,
  request: SetPlanOptions,
  configured: Context | undefined,
  { backup, set, accepted, vault, now }: ChosenSet,
): Promise<{ plan: RestorePlan; names: ReadonlyMap<string, CurrentNames> }> {
  const { network, node: name, protocol } = set.manifest.value;
  const known = configured !== undefined && (ctx.access.vault === undefined || configured.config.network === network);
  const found = known
    ? await prepareNodeWithCapturedNameFallback(
        configured,
        requireNamedOrOnlyNode(configured.config, name),
        vault,
        set.manifest,
      )
    : undefined;
  const { artifacts } = set.proof;
  const planning: Planning = {
    ctx,
    vault,
    set,
    configured: found && configured,
    node: found?.node,
    identity: request.identity,
    usesLogs: request.usesLogs === true,
  };
  const { only, fitting } = request;
  const lacking = await reportWhatStatusHolds(planning, backup, fitting ?? (only === undefined ? undefined : [only]));
  const parts = await chooseTargets(planning);
  const restored = (await findChangesSinceBackup(ctx, vault, set.manifest.value, found?.node)).filter(
    ({ component }) => fitting?.includes(component) ?? component === (only ?? component),
  );
  for (const { warning } of restored) if (warning !== undefined) ctx.report({ type: 'warning', message: warning });
  const input: PlanInput = {
    id: randomUUID(),
    createdAt: toInstant(now),
    vault: vault.url,
    manifest: set.manifest,
    digest: sha256,
    artifacts: Object.fromEntries(artifacts.map(({ component, artifact }) => [component, artifact])),
    targets: Object.fromEntries(parts.map(({ component, target }) => [component, target])),
    notes: mergeNotes(
      listIdentityNotes(set),
      Object.fromEntries(restored.flatMap(({ component, warning }) => (warning ? [[component, [warning]]] : []))),
      found === undefined ? {} : listUnconfirmedDatabaseNameNotes(found),
      Object.fromEntries(parts.map(({ component, notes = [] }) => [component, notes])),
    ),
    accepted,
    protocol: getProtocol(protocol),
  };
  const changes = Object.fromEntries(restored.map((each) => [each.component, each.changes]));
  const built = await buildContinuablePlan(input, request, planning);
  const losses = RESTORE_KINDS.flatMap((kind) => kind.plan.listLosses?.(built, planning) ?? []);
  const plan = { ...built, changes, loses: [...lacking, ...built.loses, ...losses] };
  const names = await Promise.all(RESTORE_KINDS.map(async (kind) => kind.plan.queryNames?.(plan, planning)));
  return { plan, names: new Map(names.flatMap((each) => [...(each ?? [])])) };
}

/**
 * A restore goes on with a backup that differs from the config, or was not checked in full, but it says so. Returns a
 * sentence for each database that will not come back. `wanted`: the components to restore; default: all.
 */
async function reportWhatStatusHolds(
  { ctx, vault, set, configured, node }: Planning,
  backup: Backup,
  wanted: readonly string[] | undefined,
): Promise<string[]> {
  let facts = backup;
  if (configured !== undefined && node !== undefined) {
    const databases = wanted ?? Object.keys(node.node.components);
    const addresses = [...listAllSourceAddresses(configured.config, node)].filter(([name]) => databases.includes(name));
    facts = { ...backup, ...(await compareWithConfig(vault, set, databases, new Map(addresses))) };
  }
  const lacking = getIfChecked(facts.lacking) ?? [];
  const missed = lacking.map((name) => `it has no ${name}, so that is not restored`);
  for (const text of [...missed, ...(getIfChecked(facts.moved) ?? []), ...listUnchecked(facts)])
    ctx.report({ type: 'warning', message: `${backup.id}: ${text}` });
  return lacking.map((name) => `all of ${name}, which the backup does not have`);
}

async function chooseTargets(planning: Planning): Promise<PlannedPart[]> {
  const parts = new Map<string, PlannedPart>();
  for (const kind of RESTORE_KINDS)
    for (const part of await kind.plan.chooseTargets(planning))
      if (!parts.has(part.component)) parts.set(part.component, part);
  return [...parts.values()];
}

const pickComponentSelection = ({ only, fitting }: SetPlanOptions): Pick<PlanInput, 'only' | 'fitting'> => ({
  ...(only !== undefined && { only }),
  ...(fitting !== undefined && { fitting }),
});

/** Builds the plan. With `only`, it may continue a set whose other databases were just restored. */
async function buildContinuablePlan(
  input: PlanInput,
  request: SetPlanOptions,
  planning: Planning,
): Promise<RestorePlan> {
  try {
    return buildRestorePlan({ ...input, ...pickComponentSelection(request) });
  } catch (error) {
    if (!(error instanceof PartialRestore) || request.only === undefined) throw error;
    for (const kind of RESTORE_KINDS) {
      const rest = await kind.plan.findUnfinished?.(buildRestorePlan(input), request.only, planning);
      if (rest !== undefined) return rest;
    }
    throw error;
  }
}

/**
 * Notes on what a new node can do with the captured node's identity. Each appears once, at the last component that has
 * it.
 */
function listIdentityNotes({ proof: { protocol, receipts } }: VerifiedSet): Record<string, string[]> {
  const components = new Map<string, string>();
  for (const [component, { end }] of receipts) {
    const reading = end?.value.reading;
    const identity = reading?.status === 'known' ? reading.identity : null;
    const note = identity === null ? undefined : protocol?.restore.identityNote?.(identity);
    if (note !== undefined) components.set(note, component);
  }
  return Object.fromEntries([...components].map(([note, component]) => [component, [note]]));
}

/** Merges notes by component. */
function mergeNotes(...notesByComponentList: readonly Readonly<Record<string, string[]>>[]): Record<string, string[]> {
  const entries = Map.groupBy(notesByComponentList.flatMap(Object.entries<string[]>), ([component]) => component);
  return Object.fromEntries([...entries].map(([component, notes]) => [component, notes.flatMap(([, each]) => each)]));
}

/** Notes on databases whose names the deployment did not confirm. */
function listUnconfirmedDatabaseNameNotes({
  node,
  silent,
}: Awaited<ReturnType<typeof prepareNodeWithCapturedNameFallback>>): Record<string, string[]> {
  if (silent === undefined) return {};
  const note = `${silent.message}; the database is the one that the backup was taken from`;
  const queried = Object.entries(node.node.components).filter(([, { postgres }]) => postgres?.database !== undefined);
  return Object.fromEntries(queried.map(([component]) => [component, [note]]));
}
