import { getChainCompanionNode } from '#config/chain/payloads.ts';
import { isPassingError } from '#core/checks/grace.ts';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { pause } from '#local/timers.ts';
import { formatAlarmReason, getAlarmForRunError } from '#vault/checks/node-checks.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { PROCESS_GONE, readNewestAttempts } from '../../backup/node-status.ts';
import { queryOrWarn } from '../../backup/warn.ts';
import { checkReceivers } from '../../checks/machine/notifications.ts';
import { type LoadedConfig, openSigner, requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { Interrupted } from '../../shared/errors/interrupted.ts';
import { logWarning } from '../../shared/log.ts';
import { createStateStore } from '../../shared/state.ts';
import type { ServeContext } from '../context.ts';
import type { Channel } from '../notifications/channel.ts';
import { pingDeadMansSwitch } from '../notifications/notify.ts';
import { createReceivers, readAddressDigest } from '../notifications/receivers.ts';
import type { ServePorts } from '../scheduler/ports.ts';
import type { ServedNode } from '../slots/node-schedule.ts';
import { type AlarmBoard, createAlarmBoard, type KnownAlarms } from './alarm-board.ts';
import { type OutageState, type OutageWatch, openOutageWatch } from './outages.ts';

/** Creates the alarm board with the config's channels, and with the alarms that earlier processes left raised. */
export async function openAlarmBoard(ctx: ServeContext, nodes: readonly ServedNode[]): Promise<AlarmBoard> {
  for (const { text, remedy } of checkReceivers(ctx.config)) logWarning(ctx, `${text}. ${remedy}`);
  const alarms = await loadAlarmBoard(ctx);
  for (const { alarm, node } of alarms.listRaised()) {
    // No later success would end the alarm of work that has left the config.
    const isCopyGone = alarm === 'SECOND_VAULT_BEHIND' && ctx.config.secondVault === undefined;
    if (isCopyGone || !nodes.some(({ name }) => name === node)) alarms.release(alarm, node);
  }
  await restoreAlarmsForRecordedFailures(ctx, nodes, alarms);
  return alarms;
}

async function loadAlarmBoard(ctx: Context): Promise<AlarmBoard> {
  const file = createStateStore<KnownAlarms>(ctx, `alarms-${ctx.config.network}.json`);
  const before = await file.read().catch((error: unknown) => {
    logWarning(ctx, `the same notifications may be sent again: ${getErrorMessage(error)}`);
  });
  return createAlarmBoard({
    network: ctx.config.network,
    clock: ctx.clock,
    channels: createNotificationChannels(ctx),
    warn: (message, brief) => ctx.report({ type: 'warning', message, ...(brief && { brief }) }),
    known: { before: before ?? {}, file },
    tracked: createStateStore(ctx, `notified-${ctx.config.network}.json`),
  });
}

/** `serve` cannot start without its signing key, so it pages before it ends. The first start with the key clears that. */
export async function requireSignerOrPage(ctx: Context): Promise<void> {
  try {
    await openSigner(ctx);
  } catch (error) {
    // An outage of KMS may be over at the next start.
    if (!(error instanceof LedgerholdError) || (ctx.config.signing.kms !== undefined && error.kind === 'external'))
      throw error;
    const alarms = await loadAlarmBoard(ctx);
    const what = `\`serve\` cannot start, so no backup is made: ${error.message}`;
    await alarms.raise('CHECK_FAILED', ctx.config.network, 'signing', { what, error }, ctx.signal);
    await alarms.flush(ctx.signal);
    throw error;
  }
}

export function watchOutages(ctx: Context, alarms: AlarmBoard, isOnce: boolean): Promise<OutageWatch> {
  const { network, vault, secondVault } = ctx.config;
  const bucketAlarms = [
    ...(vault.folder === undefined ? ['RUN_FAILED', 'RETENTION_FAILED'] : []),
    ...(secondVault?.folder === undefined ? ['SECOND_VAULT_BEHIND'] : []),
  ];
  const file = createStateStore<OutageState>(ctx, `outage-${network}.json`);
  const log = (line: string) => logWarning(ctx, line);
  return openOutageWatch({ network, clock: ctx.clock, file, alarms, log, isOnce, bucketAlarms });
}

/** A command or a webhook may run automation, so it gets repeats only on request. */
const DEFAULT_REPEAT_SECONDS = { slack: 4 * 3600, teams: 4 * 3600, pagerDuty: 4 * 3600, emails: 4 * 3600 };

function createNotificationChannels(ctx: Context): Channel[] {
  const intervals = new Map(Object.entries({ ...DEFAULT_REPEAT_SECONDS, ...ctx.config.notify?.repeatEvery }));
  return createReceivers(ctx).map(([key, receiver]) => {
    const repeatSeconds = intervals.get(key);
    const readAddress = () => readAddressDigest(ctx, key);
    return { ...receiver, key, readAddress, ...(typeof repeatSeconds === 'number' && { repeatSeconds }) };
  });
}

export function createDeadMansSwitchPorts({ config }: LoadedConfig): Pick<ServePorts, 'ping' | 'pingSeconds'> {
  const { deadMansSwitch } = config.notify ?? {};
  if (deadMansSwitch === undefined) return { ping: async () => {} };
  const { url, every } = deadMansSwitch;
  const http = createGuardedHttp(createOriginAllowlist([url]));
  return {
    ping: (signal) => pingDeadMansSwitch({ url, http, pause }, signal),
    ...(every !== undefined && { pingSeconds: every }),
  };
}

/** Takes over the alarms for failures that earlier processes recorded in the vault, and have already notified. */
async function restoreAlarmsForRecordedFailures(
  ctx: ServeContext,
  nodes: readonly ServedNode[],
  alarms: AlarmBoard,
): Promise<void> {
  for (const { name } of nodes) {
    const payloads = getChainCompanionNode(requireNamedOrOnlyNode(ctx.config, name));
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- an alarm that is not taken over is raised again by the next failure
    const failed = (await findLastFailure(ctx, name)) ?? (payloads && (await findLastFailure(ctx, payloads.name)));
    // No notification was sent for an interruption or a killed process.
    if (failed === undefined || [Interrupted.name, PROCESS_GONE].includes(failed.error)) continue;
    // Nor perhaps for a node that did not answer. The state folder knows.
    if (isPassingError(failed.error)) continue;
    alarms.adopt(getAlarmForRunError(failed.error), name, formatAlarmReason(failed.slot, failed.error));
  }
}

/** The slot and error name of a node's latest failed run. Undefined if there is none, or if the vault cannot be read. */
async function findLastFailure(ctx: ServeContext, node: string) {
  return queryOrWarn(ctx, `${node}: its last failure cannot be read`, async () => {
    const { sealedAt } = (await findNewestManifest(ctx.vault, node)) ?? {};
    const { failed } = await readNewestAttempts(ctx.vault, node, { now: ctx.clock.now(), sealedAt }, []);
    return failed?.error === undefined ? undefined : { slot: failed.slot, error: failed.error.name };
  });
}
