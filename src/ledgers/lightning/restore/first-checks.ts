import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { tryRead } from '#core/errors.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { Inspection, RunState } from '#features/restore/contracts/recovery.ts';
import { assertCreatable } from '#features/restore/shared/node-access.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { connectReplica } from '../replication/connect.ts';
import { PluginSettings, readSettingsIfPresent } from '../replication/plugin/settings.ts';
import { probePlugin } from '../replication/start/probe.ts';
import { readStatusOnce } from '../replication/use-cases/replica-copy.ts';
import { PLUGIN_PATH } from '../replication/use-cases/setup.ts';
import { START_SCRIPT } from './files.ts';
import { isDatabaseExternal, type LightningTarget, locateStoredFiles, readStoredSettings } from './target.ts';

// What later steps need, and what can be read while the old node still runs.

/** Rejects if a file cannot be put back, or if the plugin does not run on this machine. */
export async function assertMachineReady(run: RunState, target: LightningTarget): Promise<void> {
  const { paths } = await locateStoredFiles(run, target);
  assertCreatable([join(target.folder, START_SCRIPT), ...paths.filter((path) => !existsSync(path))]);
  if (target.isClosing || isDatabaseExternal(target)) return;

  const problem = await probePlugin(PLUGIN_PATH, { cwd: run.ctx.resolvePath('.'), env: run.ctx.childEnv }, false);
  if (problem !== undefined)
    throw new UsageError(`lightningd must not start yet: ${problem}`, 'Correct that, and run this again.');
}

/** It holds up no run: a replica that has moved is named at a later step, once the settings are in place. */
export async function inspectReplica(run: RunState, target: LightningTarget): Promise<Inspection> {
  const read = await tryRead(() => checkStoredReplica(run, target));
  const { state, detail } = read.failure === undefined ? read.value : cannotTell(read.failure.message);

  const checks = [{ id: 'replica', title: 'Reach the replica', state, detail }];
  const unchecked = state === 'unknown' ? [`Not checked: the replica (${detail}).`] : [];
  return { checks, unchecked, summary: state === 'not-done' ? [`The replica is unusable: ${detail}.`] : unchecked };
}

/** Settings that are in place are never replaced, so they come first. */
async function checkStoredReplica(run: RunState, target: LightningTarget): Promise<StepCheck> {
  const settings =
    (await readSettingsIfPresent(target.folder)) ??
    PluginSettings.safeParse((await readStoredSettings(run, target))?.plugin).data;
  if (settings?.replica === undefined) return cannotTell('the backup lacks its address or the node’s key for it');

  const { replica, key, node } = settings;
  const { version, failure } = await readStatusOnce(await connectReplica({ ...replica, key, node, lease: 0 }));
  if (failure !== undefined) return notDone(failure);
  return version === undefined ? notDone('it has no database of this node') : DONE;
}
