import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { FILES_FOR_CLOSING, REPLICA_LEASE } from '#core/restore/notes/ledgers.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { RunCondition, RunState } from '#features/restore/contracts/recovery.ts';
import { checkDeploymentDown } from '#features/restore/deployment/control.ts';
import { checkNodeAccess } from '#features/restore/shared/node-access.ts';
import { NodeInfo } from '#protocols/lightning/captures.ts';
import { PLUGIN_FILE, readChannelsCopy, UNREAD_REPLICA } from '#protocols/lightning/options.ts';
import { findSocket } from '#protocols/lightning/socket.ts';
import { tryReadDatabaseVars } from '../replication/database-vars.ts';
import { isNodeRunning } from '../replication/node-running.ts';
import { readSettings, SETTINGS_FILE } from '../replication/plugin/settings.ts';
import { findProcessUsing } from '../replication/start/local-database.ts';
import { compareHsmSecretWithNodeId } from '../replication/use-cases/secret.ts';
import { checkReplica, RESTORED_ELSEWHERE_REMEDY } from './files.ts';
import {
  getNodeId,
  hasDatabase,
  type LightningTarget,
  locateStoredFiles,
  openRpc,
  readConfig,
  readReplica,
} from './target.ts';

export const LOST_AGAIN_REMEDY = 'Give the node a folder that nothing else changes, and run this again.';

export const requireDown = ({ folder, plan: { node } }: LightningTarget): RunCondition => ({
  id: `down-${node}`,
  title: `${node} is down`,
  read: async ({ ctx }) => {
    const seen = await findSocket({ folder });
    const hasProcess = seen.state === 'unknown' && seen.hasProcess === true;
    if (seen.state === 'answers' || hasProcess) return notDone(`lightningd runs in ${folder}`);

    const deployed = await checkDeploymentDown(ctx, node);
    if (seen.state !== 'unknown' || deployed?.state === 'not-done') return deployed ?? DONE;
    return cannotTell(`lightningd may be running in ${folder}: ${seen.why}`);
  },
  remedy: 'Turn off what starts lightningd, and run this again.',
  restoredBy: [`stop-${node}`],
  answeredBy: `stop-${node}`,
});

export const requireFiles = (target: LightningTarget): RunCondition => ({
  id: 'own-secret',
  test: true,
  title: `${target.plan.node} has its own secret and settings`,
  read: async (run) => {
    const { folder, isClosing, manifest } = target;
    const secret = compareHsmSecretWithNodeId(await readConfig(run, target), getNodeId(target));
    if (secret.kind === 'missing') return notDone('hsm_secret is missing');
    if (secret.kind === 'wrong') return notDone(secret.why);
    if (!isClosing && 'settings.replica' in manifest.facts && !existsSync(join(folder, SETTINGS_FILE)))
      return notDone(`${SETTINGS_FILE} is missing`);

    const isWritten = run.notes.get(FILES_FOR_CLOSING) === isClosing;
    const seen = isWritten
      ? await checkAccess(run, target)
      : notDone('its command line was not written for this route');
    return seen.state === 'done' || (await isNodeRunning(folder)) ? DONE : seen;
  },
  remedy: LOST_AGAIN_REMEDY,
  restoredBy: ['files', target.isClosing ? 'recovery-file' : 'database'],
});

async function checkAccess(run: RunState, target: LightningTarget): Promise<StepCheck> {
  if (run.root !== undefined) return DONE;

  const { paths, access } = await locateStoredFiles(run, target);
  return checkNodeAccess(target.folder, paths, access);
}

export const requireAlive = (target: LightningTarget): RunCondition => ({
  id: `alive-${target.plan.node}`,
  title: `${target.plan.node} runs`,
  read: async (run) => {
    if (!(await isNodeRunning(target.folder))) return notDone('lightningd does not run');
    const { id } = await openRpc(run, target)('getinfo', {}, NodeInfo);
    return id === getNodeId(target) ? DONE : notDone(`another node runs there: ${id}`);
  },
  remedy: 'Correct what the log of lightningd says, and run this again.',
  restoredBy: [`start-${target.plan.node}`, 'channels', 'sync'],
});

/** It has the step's id, because it asks a person the same. */
export const requireReplica = (target: LightningTarget): RunCondition => ({
  id: 'replica',
  title: 'the replica has the newest state',
  read: (run) => checkReplica(run, target),
  remedy: 'Keep the replica running, and run this again.',
  restoredBy: ['replica'],
  answeredBy: 'replica',
});

/** Fetching it again loses nothing: the replica gives the newest state or none. */
export const requireDatabase = (target: LightningTarget): RunCondition => ({
  id: 'own-database',
  title: 'the restored database is in place',
  read: async (run) => {
    if (!(await hasDatabase(run, target))) return notDone('there is no database');
    const { lease } = await readSettings(target.folder);
    const taken = run.notes.get(REPLICA_LEASE);
    const isLockedOut = taken !== undefined && lease >= taken;
    return isLockedOut ? DONE : notDone('the old node may not be locked out');
  },
  remedy: LOST_AGAIN_REMEDY,
  restoredBy: ['database'],
});

/** Never restored: two recoveries would take the lease from each other. */
export const requireOnlyWriter = (target: LightningTarget): RunCondition => ({
  id: 'only-writer',
  title: `the replica takes changes of ${target.plan.node} only from here`,
  read: async (run) => {
    const { status, settings } = await readReplica(run, target);
    return status.lease > settings.lease ? notDone('it was restored on another machine since') : DONE;
  },
  remedy: RESTORED_ELSEWHERE_REMEDY,
});

export const hasPluginLine = async (run: RunState, target: LightningTarget): Promise<boolean> =>
  (await readConfig(run, target)).options.some(
    ({ name, value }) => name === 'important-plugin' && PLUGIN_FILE.test(value),
  );

/** For a start. A power cut can undo the last commit, and a replica's disk can go back. */
export const requireNewestState = (target: LightningTarget): RunCondition => ({
  id: 'newest-state',
  title: 'the database and its replica have the same state',
  read: async (run): Promise<StepCheck> => {
    if (!(await hasPluginLine(run, target))) return notDone('the config lacks the plugin');
    const { status, settings, database } = await readReplica(run, target);
    if (status.lease < settings.lease) return notDone('the replica has forgotten that the old node is locked out');
    if (status.failure !== undefined) return notDone(status.failure);
    const { version } = tryReadDatabaseVars(database) ?? {};
    // A lightningd that is starting writes already, and its plugin compares the versions.
    if (version === status.version || status.connected || findProcessUsing(database) !== undefined) return DONE;
    return notDone(
      `the database has ${version === undefined ? 'no readable version' : `version ${version}`}, and the replica ${status.version ?? 'none'}`,
    );
  },
  remedy: 'Run `ledgerhold lightning check`, and do what it says.',
  restoredBy: ['database'],
});

/** The plugin lets lightningd run only on the replica's newest state. */
export const requireReplicated = (target: LightningTarget): RunCondition => ({
  id: 'replicated',
  title: `the replica gets each change of ${target.plan.node}`,
  read: async (run) => {
    if ((await readChannelsCopy(openRpc(run, target), target.folder)) !== UNREAD_REPLICA)
      return notDone('lightningd runs without the plugin');
    const { status, settings } = await readReplica(run, target);
    if (status.lease < settings.lease) return notDone('the replica has gone back');
    return status.failure === undefined ? DONE : notDone(status.failure);
  },
  remedy: 'Stop lightningd, and run this again.',
});
