import { isSetNode } from '#config/order.ts';
import { readOrElse } from '#core/errors.ts';
import type { ComponentName } from '#core/names.ts';
import type { Notice } from '#core/restore/notices.ts';
import { NoSafeSet } from '#core/restore/objections.ts';
import { byHand } from '#core/restore/steps.ts';
import { findArchivedNode } from '#core/sets/archive.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import type { DatabaseOrFailoverPlan, LedgerNeeds } from '#features/restore/contracts/ledger.ts';
import type { Step, StepSource } from '#features/restore/contracts/recovery.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import type { RecoveryChoice } from '#features/restore/plan/choose.ts';
import type { PlanSurvey } from '#features/restore/plan/plan-survey.ts';
import { readUnlessVaultLost } from '#features/restore/shared/unread.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { SEQUENCER } from '#protocols/canton/orderer/pairs.ts';
import { findExclusion, findRefusal } from '#protocols/canton/refusals.ts';
import { parseParticipantId } from '#protocols/canton/splice/disaster/participant-ids.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { listRecordedExports } from '../export/records.ts';

// Why a member must not come back, although its backup is whole.

const readNewest = (vault: Vault, node: string): Promise<Manifest | undefined> =>
  readUnlessVaultLost(
    () => vault,
    () => findNewestManifest(vault, node),
  );

/** Without a config, any node of the vault may be a sequencer. */
async function readSequencerBackups(vault: Vault, ctx: LoadedConfig | undefined): Promise<Manifest[]> {
  const names =
    ctx?.config.nodes
      .filter(isSetNode)
      .filter(({ components }) => Object.entries(components).some(([name, { role = name }]) => role === SEQUENCER))
      .map(({ name }) => name) ?? (await listVaultSubfolderNames(vault));
  const newest = await mapConcurrent(names, (name) => readNewest(vault, name));

  // An archive is the same sequencer as the one in RDS, only older.
  return newest.filter((each) => each !== undefined).filter((each) => findArchivedNode(each) === undefined);
}

const restrictBackup = (backup: Manifest, wanted: (component: ComponentName) => boolean): Manifest => ({
  ...backup,
  components: backup.components.filter(({ component }) => wanted(component)),
});

/**
 * Rejects with `NoSafeSet` if the synchronizer has excluded a chosen member for good. Its restore could only replace
 * the database from which its contracts can still be exported.
 */
export async function assertNotExcluded(
  { configured, options: { vault } }: PlanSurvey,
  { sets, decisions }: RecoveryChoice,
  { accept = [], only }: RestorePlanRequest,
): Promise<void> {
  const members = sets.flatMap(({ backup: { id, status }, fitting = only === undefined ? undefined : [only] }) =>
    status.manifest ? { id, backup: restrictBackup(status.manifest, (name) => fitting?.includes(name) ?? true) } : [],
  );
  const roles = [
    ...members.flatMap(({ backup }) => backup.components.map(({ role }) => role)),
    ...decisions.flatMap(({ part, choice }) => (choice.kind === 'stay' ? [] : part.role)),
  ];
  // A sequencer that goes back may serve the member again.
  if (accept.includes('old') || roles.includes(SEQUENCER)) return;
  if (!members.some(({ backup }) => Object.keys(backup.facts).some((name) => name.endsWith('.synchronizers')))) return;

  const sequencers = await readSequencerBackups(vault, configured);
  for (const { backup } of members) {
    const problem = findExclusion(backup, sequencers);
    if (problem === undefined) continue;
    throw new NoSafeSet(problem.text, [], undefined, `${problem.remedy} To restore it anyway, add --accept old.`);
  }
}

/** Says why the config's sequencers would not serve the restored node. Empty if the plan takes one of them back too. */
export async function listRefusals(
  { ctx, vault }: StepSource,
  node: RecoveredNode,
  plan: DatabaseOrFailoverPlan,
): Promise<string[]> {
  if ('moves' in plan) return [];
  if (plan.parts.some(({ role, choice }) => role === SEQUENCER && choice.kind !== 'stay')) return [];

  const config = ctx.findConfig();
  const sequencers = config === undefined ? [] : await readSequencerBackups(vault, config);
  if (sequencers.length === 0) return [];

  // A log has the keys that were added after the backup.
  const isByLog = (name: string): boolean =>
    plan.parts.some((part) => part.node === node.name && part.component === name && part.choice.kind === 'time');
  const ofSets = node.sets.map(({ manifest, plan: { components } }) => {
    const restored = components.map(({ component }) => component).filter((name) => !isByLog(name));
    const backup = restrictBackup(manifest, (name) => restored.includes(name));
    return findRefusal(backup, sequencers);
  });
  const hasLog = node.parts.some(({ component }) => isByLog(component));
  const newest = hasLog ? await readNewest(vault, node.name) : undefined;
  const ofLogs = newest && findExclusion(restrictBackup(newest, isByLog), sequencers);
  return [...ofSets, ofLogs].flatMap((problem) => (problem === undefined ? [] : `${problem.text}.`));
}

/** Leaves out an export after which the participant has run, because that move was given up, or is outdated anyway. */
async function listExports({ vault }: StepSource, node: RecoveredNode): Promise<string[]> {
  const participants = node.parts.filter(({ role }) => role === 'participant');
  if (participants.length === 0) return [];

  const backup = node.sets[0]?.manifest ?? (await findNewestManifest(vault, node.name));
  const found: string[] = [];
  for (const { component } of participants) {
    const identity = (backup?.facts[`${component}.identity`] ?? '').replace(/^(PAR::)?/, 'PAR::');
    if (parseParticipantId(identity).namespace === '') continue;
    const last = (await listRecordedExports(vault, identity)).at(-1);
    if (last === undefined) continue;

    const ledgerEnd = (await findNewestManifest(vault, node.name))?.facts[`${component}.historyEnd`];
    if (Number(ledgerEnd) > last.offset) continue;
    found.push(
      `The contracts of ${node.name}/${component} were exported for a new participant at ${last.at}. If they were imported, do not restore it. If not, delete those files: once it has run again, they can revive spent contracts.`,
    );
  }
  return found;
}

/** The run asks about these before its first change. */
export async function checkRejoining(
  source: StepSource,
  node: RecoveredNode,
  plan: DatabaseOrFailoverPlan,
): Promise<Pick<LedgerNeeds, 'notices' | 'version'>> {
  if (source.testFolder !== undefined) return { notices: [], version: [] };

  const refusals = await listRefusals(source, node, plan);
  const readExports = () =>
    readUnlessVaultLost(
      () => source.vault,
      () => listExports(source, node),
    );
  const exports = await readOrElse(readExports, ({ message }) => [
    `The contracts of ${node.name} may have been exported for a new participant: ${message}.`,
  ]);
  const toNotices = (code: Notice['code'], messages: readonly string[] = []): Notice[] =>
    messages.map((message) => ({ code, node: node.name, message }));
  const notices = [...toNotices('SYNCHRONIZER_REFUSES', refusals), ...toNotices('CONTRACTS_EXPORTED', exports)];

  const step: Step = {
    id: `rejoin-${node.name}`,
    title: `Make sure that ${node.name} may rejoin its synchronizer`,
    action: 'person',
    directions: notices.map(({ code, message }) =>
      byHand(
        code === 'CONTRACTS_EXPORTED'
          ? 'continue only if the move was given up'
          : 'continue only if you can add the key that it lacks, or if it need not connect',
        message.slice(0, -1),
      ),
    ),
  };
  return { notices, version: notices.length === 0 ? [] : [step] };
}
