import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import {
  describeAbsentIdentities,
  findIdentitiesAbsence,
  isAbsentIdentitiesArtifact,
} from '#core/sets/absent-identities.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { formatSuggestion } from '#core/text/nearest.ts';
import { getProtocol } from '#protocols/registry.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { openDecodedArtifactStream } from '#vault/transfer/artifact.ts';
import { loadCheckedSet, type VerifiedSet, type VerifySetOptions } from '#vault/verify/verified-set.ts';
import type { BaseContext, VaultContext } from '../../shared/context.ts';
import { openDecryption } from '../../shared/decryption.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { assertSetThawed, assertValidSet, listFindingTexts } from '../shared/planned-set.ts';
import { applyDefaultNode, findNewestUsableSet } from './choose-set.ts';

/** The set to read a component from, and the key that decrypts it. */
export interface ComponentSource {
  /** `node/number`, a number, a slot, or `latest`; default: the newest usable set. */
  readonly set?: string;
  readonly node?: string;
  /** An age identity file, or `kms`. */
  readonly identity?: string;
}

/** Opens a component of the named set, else of the newest usable one that has it. Warns if the set is not verified. */
export async function openComponentArtifact(ctx: VaultContext, source: ComponentSource, component: string) {
  const { set: selected, options } = await loadSetToRead(ctx, source);
  const { vault } = options;
  const set = await fallBackToSetWithComponent(ctx, selected, component, source.set !== undefined, options);
  await assertSetThawed(
    vault,
    set,
    set.proof.artifacts.filter((each) => each.component === component),
  );
  const artifact = requireValidArtifact(set, component);
  assertHoldsData(set, component, artifact);
  warnIfUnverified(ctx, set);
  const bytes = openDecodedArtifactStream(vault, artifact, await openDecryption(ctx, source.identity));
  return { set, artifact, bytes };
}

/** The named set, else the newest usable one of the named or the default node. */
export async function loadSetToRead(
  ctx: VaultContext,
  source: ComponentSource,
  more: Pick<VerifySetOptions, 'verifySnapshots'> = {},
): Promise<{ readonly set: VerifiedSet; readonly options: VerifySetOptions }> {
  const vault = await ctx.openVault();
  const selection = await applyDefaultNode(ctx, source, { withChains: false });
  const publicKeys = await ctx.readTrustedKeys();
  const options = { vault, publicKeys, lookupProtocol: getProtocol, signal: ctx.signal, ...more };
  return { set: await loadNamedOrNewestUsableSet(ctx, selection, options), options };
}

export function warnIfUnverified(ctx: BaseContext, set: VerifiedSet): void {
  if (set.report.status === 'proven') return;
  const message = `${set.report.set} is not verified here: ${listFindingTexts(set, 'unknown').join('; ')}`;
  ctx.report({ type: 'warning', message });
}

/** The file of a backup that is kept outside the vault only refers to the data. */
function assertHoldsData({ report }: VerifiedSet, component: string, artifact: Artifact): void {
  const kind = getKindOfArtifact(artifact);
  if (kind.outside === undefined || kind.outside.isManifest === true) return;

  const remedy =
    kind.keptBy === 'aws'
      ? `To read it beside the running node, run \`ledgerhold restore copy --set ${report.set} --security-group ID\`.`
      : `\`ledgerhold show ${report.set}\` names it. To read it without a recovery, see docs/read-old-backup.md.`;
  throw new UsageError(
    `${component} of ${report.set} cannot be extracted: its ${kind.title} is in ${kind.place}, and not in the vault`,
    remedy,
  );
}

/** The named set, else the newest usable one. Warns of skipped sets. */
async function loadNamedOrNewestUsableSet(
  ctx: BaseContext,
  { set, node }: ComponentSource,
  options: VerifySetOptions,
): Promise<VerifiedSet> {
  if (set !== undefined) {
    const { value } = (await requireSetBySelector(options.vault, set, node)).manifest;
    return loadCheckedSet(value.node, value.seq, options);
  }
  const warn = (message: string) => ctx.report({ type: 'warning', message });
  const newest = await findNewestUsableSet(node, ctx.clock.now(), { ...options, warn });
  return loadCheckedSet(newest.node, newest.seq, options);
}

/** If the newest set has no identities and the user named no set, falls back to the last set that has them. */
async function fallBackToSetWithComponent(
  ctx: BaseContext,
  set: VerifiedSet,
  component: string,
  isNamed: boolean,
  options: VerifySetOptions,
): Promise<VerifiedSet> {
  const stored = set.proof.artifacts.find((each) => each.component === component);
  if (stored === undefined || !isAbsentIdentitiesArtifact(stored.artifact)) return set;
  const absence = findIdentitiesAbsence(set.manifest.value);
  const { lastIn } = absence ?? {};
  const why = `${set.report.set} has no ${component}: ${absence === undefined ? 'none' : describeAbsentIdentities(absence)}`;
  if (isNamed || lastIn === undefined) {
    throw new UsageError(why, lastIn === undefined ? 'No earlier backup has them.' : `Take them from --set ${lastIn}.`);
  }
  ctx.report({ type: 'warning', message: `${why}; ${lastIn} has them` });
  return loadNamedOrNewestUsableSet(ctx, { set: lastIn }, options);
}

function requireValidArtifact(set: VerifiedSet, component: string) {
  const { report, proof } = set;
  assertValidSet(set);
  const artifact = proof.artifacts.find((each) => each.component === component)?.artifact;
  if (artifact !== undefined) return artifact;
  const names = proof.artifacts.map((each) => each.component);
  throw new UsageError(`backup ${report.set} has no ${component}`, formatSuggestion(component, names));
}
