import type { CliContext, CommandResult } from '../../cli/command.ts';
import { chainAppliedText, chainPreviewText } from '../../cli/render/restore/chain.ts';
import { omitSecretVariables } from '../../config/secrets.ts';
import type { ChainHazard, ChainRestorePlan } from '../../core/restore/chain-plan.ts';
import { CLIENT_COMMANDS } from '../../protocols/ethereum/restore/client-commands.ts';
import { readTesseraLink } from '../../protocols/ethereum/restore/private-state.ts';
import { listStartSteps } from '../../protocols/ethereum/restore/start-steps.ts';
import { type LoadedConfig, loadedIfThere } from '../shared/config.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { publicKeysMeant, type TrustFlags } from '../shared/trust.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openPlanVault, openVault, parseVaultLocation } from '../shared/vaults.ts';
import { applyChainPlan, checkChainPlan } from './apply/chain/apply.ts';
import { RestoreConflict } from './apply/chain/errors.ts';
import { readGenesis } from './apply/chain/restore.ts';
import { hasPayloadSets } from './apply/chain/sound-history.ts';
import { type ClientFlags, genesisMeant } from './settings.ts';
import { findChainConfig, findConflict, type Survey, surveyNodes } from './survey.ts';

export interface ChainApplyFlags extends TrustFlags, ClientFlags {
  /** The data directory. */
  readonly to?: string;
  readonly dryRun?: boolean;
  readonly undo?: boolean;
  readonly accept?: readonly ChainHazard[];
}

/** Imports the plan's blocks into a new data directory, with the installed client. */
export async function restoreChainApply(
  shell: CliContext,
  flags: ChainApplyFlags,
  plan: ChainRestorePlan,
): Promise<CommandResult> {
  if (flags.to === undefined) {
    throw new UsageError(
      'the plan restores a chain, and needs a folder for it',
      'Name a new data directory: --to FOLDER.',
    );
  }
  if (flags.undo === true) {
    throw new UsageError('a chain is restored into a new folder, so there is nothing to undo', 'Remove its folder.');
  }
  const datadir = resolveUserPath(shell.cwd, flags.to);
  const loaded = await loadedIfThere(shell);
  const genesis = chooseGenesis(shell, flags, plan, loaded);
  const binary = flags.binary ?? plan.binary ?? 'geth';
  const accepted = flags.accept ?? [];
  const vault =
    loaded === undefined
      ? await openVault(parseVaultLocation(plan.vault, shell.cwd), (each) => each)
      : await openPlanVault(shell, loaded, plan);
  const config = findChainConfig(loaded, plan);
  const options = {
    vault,
    publicKeys: await publicKeysMeant(shell, flags),
    places: { datadir, binary, genesis, args: plan.args },
    environment: loaded === undefined ? shell.env : omitSecretVariables(shell.env, loaded.config),
    hasTessera:
      plan.client === 'quorum' && (config?.components !== undefined || (await hasPayloadSets(vault, plan.node))),
    acceptsNoPrivateState: accepted.includes('no-private-state'),
    signal: shell.signal,
    onStep: shell.note,
  };
  const checked = await checkChainPlan(plan, options);
  const content = await readGenesis(genesis);
  const now = await surveyNodes(shell, loaded, { ...plan, ...options, records: checked.records }, content);
  const { survivors, conflicts } = updateSurvey(plan, now, checked.newest, flags.genesis !== undefined);
  const refused = conflicts.filter(({ hazard }) => !accepted.includes(hazard));
  if (refused.length > 0) throw new RestoreConflict(refused);
  if (flags.dryRun === true) {
    const nouns = { plan, datadir, survivors };
    return { exit: 0, code: 'PREVIEWED', data: nouns, text: chainPreviewText(plan, datadir, survivors) };
  }
  for (const { state, text } of survivors) if (state !== 'same' && state !== 'unknown') shell.note(text);
  const { head, privateState } = await applyChainPlan(plan, checked, options);
  const { client, set, notInFiles } = plan;
  // Also if this node does without: Raft's steps import into every node, and others may be parties.
  const needsTessera = privateState !== 'none' && readTesseraLink(client, plan.args, {}) === 'unset';
  const start = listStartSteps({
    client,
    places: options.places,
    needsTessera,
    genesis: content,
    head: head.number,
    survivors,
  });
  const after = CLIENT_COMMANDS[client].after;
  const applied = { set, datadir, head, privateState, notInFiles, after, survivors, conflicts, start };
  return { exit: 0, code: 'RESTORED', data: applied, text: chainAppliedText(plan.node, applied) };
}

/** The network's own genesis. Rejects with `UsageError`. */
function chooseGenesis(
  { cwd }: CliContext,
  flags: ChainApplyFlags,
  plan: ChainRestorePlan,
  loaded: LoadedConfig | undefined,
): string {
  if (flags.genesis !== undefined) return resolveUserPath(cwd, flags.genesis);
  if (plan.networkGenesis !== undefined) return plan.networkGenesis;
  // A plan without `start` may name only the copy that was changed for the import.
  const isForImport = plan.start === undefined && plan.hazards.some((each) => each.includes('is only for the import'));
  if (!isForImport) return genesisMeant({ genesis: plan.genesis });
  const configured = findChainConfig(loaded, plan)?.restore?.genesis;
  return genesisMeant({ genesis: configured === undefined ? undefined : loaded?.path(configured) });
}

/**
 * What the plan found, brought up to date by the nodes that answer now. A node that has fallen silent since may still
 * come back, so it counts as it was. `newest` is the vault's newest block.
 */
function updateSurvey(plan: ChainRestorePlan, now: Survey, newest: number, hasOtherGenesis: boolean): Survey {
  const planned = plan.survivors ?? [];
  const answers = (name: string) => now.survivors.some((each) => each.name === name && each.state !== 'unknown');
  // Nodes that have split after the backup each look merely ahead of it. Only both together show the split.
  const isRivalSilent = planned.some(({ kind, name, state }) => kind === 'node' && state === 'ahead' && !answers(name));
  const current = now.survivors.filter(({ name, state }) => {
    const before = planned.find((each) => each.name === name)?.state;
    if (state === 'unknown') return before === undefined;
    return !(state === 'ahead' && before === 'other-branch' && isRivalSilent);
  });
  const remembered = planned.filter(({ name }) => !current.some((each) => each.name === name));
  const survivors = [...current, ...remembered];
  const rules = hasOtherGenesis ? [] : (plan.conflicts ?? []).filter(({ hazard }) => hazard === 'other-rules');
  const conflicts = [...now.conflicts, ...remembered.flatMap(findConflict), ...rules];
  if (newest <= plan.head.number) return { survivors, conflicts };
  const text = `the vault is at block ${newest}, ${newest - plan.head.number} ahead of the plan`;
  survivors.push({ name: 'the vault', kind: 'copy', state: 'ahead', head: newest, text });
  // Without a config no node was asked, and the network may well be running.
  const isOnlyCopy =
    now.survivors.length > 0 && !now.survivors.some(({ state, head = 0 }) => state === 'ahead' && head >= newest);
  if (isOnlyCopy) {
    conflicts.push({
      hazard: 'newer-copy',
      why: `${text}, and no node that answers has these blocks`,
      remedy: 'Make a new plan.',
    });
  }
  return { survivors, conflicts };
}
