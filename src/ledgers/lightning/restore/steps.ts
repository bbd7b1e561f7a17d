import { existsSync } from 'node:fs';
import * as z from 'zod';
import { SPOOLS_FOLDER } from '#core/restore/notes/ledgers.ts';
import type { RunFindings } from '#core/restore/notices.ts';
import type { Command } from '#core/restore/plan.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { Run, RunState, Step } from '#features/restore/contracts/recovery.ts';
import { commandsOrPerson, defineStopStep } from '#features/restore/deployment/control.ts';
import { type WalletRecovery, withFolderOwner } from '#features/restore/steps/wallet.ts';
import { refuseOptions } from '#features/shared/usage-error.ts';
import type { LightningRpc } from '#protocols/lightning/rpc.ts';
import { needsPassphrase } from '#protocols/lightning/secret.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { isNodeRunning } from '../replication/node-running.ts';
import { readSettingsIfPresent } from '../replication/plugin/settings.ts';
import { formatLightningdArgsSuffix, listFolderArgs } from '../replication/use-cases/local-node.ts';
import { WAIT_FOR_PEERS_STEP } from '../replication/use-cases/restore-steps.ts';
import { buildSyncStep, describeBitcoindNeed, describeSilentStart } from './bitcoind.ts';
import { buildClosingSteps, buildCommandLineStep, listClosingConditions, requireNoOldChannels } from './closing.ts';
import {
  requireAlive,
  requireDatabase,
  requireDown,
  requireFiles,
  requireNewestState,
  requireOnlyWriter,
  requireReplica,
  requireReplicated,
} from './conditions.ts';
import { buildExternalSteps, requireFitDatabase, requireNewestDatabase } from './external.ts';
import { CLOSING_ADVICE, checkReplica, confirmFreshFiles, fetchDatabase, restoreFiles, START_SCRIPT } from './files.ts';
import { assertMachineReady, inspectReplica } from './first-checks.ts';
import { CLOSE_CHANNELS } from './hazards.ts';
import {
  getArgs,
  hasDatabase,
  isDatabaseExternal,
  type LightningTarget,
  locateStoredFiles,
  openRpc,
} from './target.ts';
import { buildReplicaTest } from './test-replica.ts';

/** Takes the database from the replica. Closes the channels only if a person asks for that. */
export const buildLightningSteps: WalletRecovery = ({ options, testFolder }, set, { name, prepared, control }) => {
  refuseOptions({ datadir: options?.datadir }, 'is not for Lightning', 'Change `folder` in the config instead.');
  const folder =
    testFolder ?? (prepared && getSetLedger('lightning').getReplicationFolder?.(prepared.node)) ?? 'FOLDER/NETWORK';
  const target = { ...set, folder, isClosing: options?.accept?.includes(CLOSE_CHANNELS) === true };
  const alive = requireAlive(target);
  const verify = async (run: Run) => {
    await confirmFreshFiles(run, target);
    await assertMachineReady(run, target);
  };
  const isExternal = isDatabaseExternal(target);
  const files: Step = {
    id: 'files',
    title: `Restore hsm_secret and the settings from ${set.plan.set}`,
    action: async (run) =>
      withFolderOwner(folder, () => restoreFiles(run, target), (await locateStoredFiles(run, target)).access),
    test: { name: 'put back hsm_secret and the settings' },
    requires: [requireDown(target)],
  };
  const externalSteps = target.isClosing ? [buildCommandLineStep(target), files] : buildExternalSteps(target, files);
  const stopByHand = byHand('stop the old node for good', 'two nodes with one secret can lose the channels’ funds');
  const first: Step[] = [
    { ...defineStopStep(name, control, stopByHand), check: requireDown(target).read },
    ...(isExternal ? externalSteps : [files]),
    ...buildPluginSteps(target),
  ];
  const start: Step = {
    id: `start-${name}`,
    title: `Start ${name}`,
    phase: 'start',
    ...commandsOrPerson(control?.start, describeStart(target)),
    check: async (run) => ((await isNodeRunning(folder)) ? alive.read(run) : notDone(describeSilentStart(target))),
  };
  if (target.isClosing) {
    return {
      summary: [
        `Recover the funds of ${name} from ${set.plan.set}. This closes every channel.`,
        describeBitcoindNeed(target),
      ],
      steps: [...first, ...buildClosingSteps(target, start)],
      verify,
      recovered: [...listClosingConditions(target), { ...alive, mustLast: true }, requireNoOldChannels(target)],
      after: [
        'Ask each peer’s operator to close the channel, and keep the node running until `lightning-cli listfunds` shows the funds.',
        'Set up a replica under a new name before you open a channel.',
      ],
    };
  }
  const database = isExternal ? [requireFitDatabase(target)] : [requireDatabase(target), requireOnlyWriter(target)];
  const data = [requireFiles(target), ...database];
  const replicated = isExternal ? [] : [requireReplicated(target)];
  const channels: Step = {
    id: 'channels',
    title: 'Wait until every peer has confirmed its channel',
    action: 'wait',
    directions: [byHand('watch the channels', WAIT_FOR_PEERS_STEP)],
    check: (run) =>
      checkChannels(openRpc(run, target), isExternal && Number(set.manifest.facts['emergency-recover.channels']) > 0),
    requires: [...data, alive, ...replicated],
    isSkippable: true,
    endsOutage: true,
  };
  return {
    summary: [
      `Restore ${name} with the newest database of its ${isExternal ? 'own copy' : 'replica'}, and the secret of ${set.plan.set}. The channels stay open.`,
      describeBitcoindNeed(target),
    ],
    loses: [],
    inspections: isExternal ? [] : [(run) => inspectReplica(run, target)],
    steps: [
      ...first,
      ...(isExternal
        ? [{ ...start, requires: [...data, requireNewestDatabase(target)] }]
        : [...buildReplicaSteps(target), { ...start, requires: [...data, requireNewestState(target)] }]),
      { ...buildSyncStep(target), requires: [...data, alive, ...replicated] },
      channels,
    ],
    verify,
    recovered: [...data, { ...alive, mustLast: true }, ...replicated],
    after: [...set.plan.after, WAIT_FOR_PEERS_STEP],
    listFindings: (run) => noteSpoolTurnedOff(run, target),
  };
};

/** The restored settings have no spool, because its disk may be gone. */
async function noteSpoolTurnedOff(run: RunState, target: LightningTarget): Promise<RunFindings> {
  if (!run.notes.has(SPOOLS_FOLDER)) return { notices: [] };
  if ((await readSettingsIfPresent(target.folder))?.spool !== undefined) return { notices: [] };

  const { node } = target.plan;
  const setup = `ledgerhold lightning setup --alone-after SECONDS${formatLightningdArgsSuffix(getArgs(run, target))}`;
  const message = `The spool of ${node} is turned off, so the node waits whenever its replica is away. To turn it on, link ${target.folder}/ledgerhold-spool to an empty folder on another disk, run \`${setup}\`, and restart lightningd.`;
  return { notices: [{ code: 'SPOOL_OFF', node, message }] };
}

function describeStart({ folder, isClosing, manifest: { facts } }: LightningTarget): Command {
  const [words, what] =
    facts['settings.args'] === undefined
      ? [['lightningd', ...listFolderArgs(folder, [])], 'add its usual options, such as --conf and --wallet']
      : [['sh', `${folder}/${START_SCRIPT}`], '`restore run` writes this file, with the old node’s command line'];
  const passphrase = needsPassphrase(facts['hsm-secret.form']) ? ' It needs its passphrase.' : '';
  const unit = isClosing ? 'remove `lightning check` from its unit' : '`ledgerhold lightning setup` prints its lines';
  return { run: words.map(quoteShellArg).join(' '), why: `${what}.${passphrase} For systemd, ${unit}` };
}

/** No backup has a plugin's program. */
function buildPluginSteps({ manifest }: LightningTarget): Step[] {
  const plugins = manifest.facts['settings.plugins'];
  if (plugins === undefined) return [];
  const check = async () => {
    const missing = plugins.split(', ').filter((path) => !existsSync(path));
    return missing.length === 0 ? DONE : cannotTell(`there is no ${missing.join(', ')}`);
  };
  const install = byHand(
    `install ${plugins}, or remove their lines and options from the config`,
    'lightningd does not start with an option that no plugin knows',
  );
  return [{ id: 'plugins', title: 'Install the node’s other plugins', action: 'person', directions: [install], check }];
}

function buildReplicaSteps(target: LightningTarget): Step[] {
  const suffix = formatLightningdArgsSuffix(listFolderArgs(target.folder, []));
  const setup = byHand(
    `run \`ledgerhold lightning setup --node NAME --replica HOST:PORT=PIN${suffix}\``,
    target.manifest.facts['settings.replica'] === undefined
      ? 'the backup names no replica'
      : 'only if the replica has moved or was replaced since the backup',
  );
  return [
    {
      id: 'replica',
      title: 'Reach the replica',
      action: 'person',
      directions: [setup, CLOSING_ADVICE],
      check: (run) => checkReplica(run, target),
      requires: [requireFiles(target)],
    },
    {
      id: 'database',
      title: 'Lock the old node out, and fetch the newest database',
      directions: [{ run: `ledgerhold lightning restore${suffix}`, why: 'it restores the newest state or nothing' }],
      action: (run) => withFolderOwner(target.folder, () => fetchDatabase(run, target)),
      test: buildReplicaTest(target),
      check: async (run) => ((await hasDatabase(run, target)) ? DONE : notDone('there is no database')),
      alwaysActs: true,
      requires: [requireDown(target), requireFiles(target), requireReplica(target)],
    },
  ];
}

const Channels = z.object({
  channels: z.array(
    z.object({
      peer_id: z.string(),
      state: z.string(),
      reestablished: z.boolean().optional(),
      lost_state: z.boolean().optional(),
    }),
  ),
});

async function checkChannels(rpc: LightningRpc, expectsChannels: boolean): Promise<StepCheck> {
  const { channels } = await rpc('listpeerchannels', {}, Channels);
  if (channels.length === 0 && expectsChannels)
    return cannotTell('it has no channel, but had some at the backup. Stop it, unless all were closed since');
  const listPeers = (some: typeof channels) => some.map((each) => each.peer_id).join(', ');
  const lost = channels.filter((each) => each.lost_state === true);
  if (lost.length > 0)
    return cannotTell(
      `these peers have a newer state. Never close their channels yourself, but ask them to: ${listPeers(lost)}`,
    );
  const silent = channels.filter(({ state, reestablished }) => state.startsWith('CHANNELD_') && reestablished !== true);
  return silent.length === 0 ? DONE : notDone(`no answer yet from ${listPeers(silent)}`);
}
