import type { CliContext } from '../../cli/command.ts';
import { Interrupted } from '../../cli/exit-codes.ts';
import { getInitialSettings, getIntervalSeconds } from '../../config/every.ts';
import { runsOnAws } from '../../config/from-aws.ts';
import type { AnyNode, EthereumNode } from '../../config/nodes.ts';
import { isChainNode } from '../../config/order.ts';
import { getPayloadNode } from '../../config/payloads.ts';
import { findSecrets, readSecret, SecretMissing } from '../../config/secrets.ts';
import { findDueSlot, getIntervalSeconds as settingsEvery } from '../../core/chain/settings.ts';
import { getErrorMessage, LedgerholdError } from '../../core/errors.ts';
import { createSchedule } from '../../core/schedule.ts';
import { getIdentitiesState } from '../../core/sets/absent-identities.ts';
import type { Vault } from '../../core/vault.ts';
import { createGuardedHttp } from '../../io/http.ts';
import { allowOrigins } from '../../io/http-guard.ts';
import { createJsonStore } from '../../local/json-store.ts';
import { pause } from '../../local/timers.ts';
import { getSetLedger } from '../../protocols/registry.ts';
import { findContinuationSlot, findNewestSignedManifest } from '../../vault/chain/newest-history.ts';
import { findRecentReplacement, readRecoveryPoint } from '../../vault/chain/observations.ts';
import { readCurrentSettings } from '../../vault/chain/settings.ts';
import { findNewestVerifiedSet, readManifestsNewestFirst } from '../../vault/sets/newest.ts';
import { loadTrustedKeys } from '../../vault/trust.ts';
import { deploymentOf } from '../backup/chain/on-aws.ts';
import { startStoppedFirst } from '../backup/halts.ts';
import { refuseSnapshots } from '../backup/snapshot-sources.ts';
import { PROCESS_GONE, standingOf } from '../backup/standing.ts';
import { isCompared, replicationNow } from '../doctor/replication.ts';
import { replicaFault } from '../lightning/commands/faults.ts';
import { openRegistry } from '../members/members.ts';
import { getNode, type LoadedConfig, openSigner } from '../shared/config.ts';
import { prepareNode } from '../shared/nodes.ts';
import { resolveProgramPath } from '../shared/paths.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openVault } from '../shared/vaults.ts';
import { type AlarmBoard, alarmBoard, type Channel, type KnownAlarms } from './alarm-board.ts';
import { memberTurns } from './delivery.ts';
import type { Expectation, ServedNode } from './expectation.ts';
import { keyWatch } from './key-watch.ts';
import { commandChannel, ping, webhookChannel } from './notify.ts';
import type { NodeReplication } from './replication.ts';
import type { ServePorts } from './serve.ts';
import { alarmOfRun, reasonOf } from './slot-work.ts';
import { type StepsWorld, slotSteps } from './steps.ts';

/** The nodes and ports of `serve`. The config is read only at the start. */
export interface Served {
  readonly nodes: readonly ServedNode[];
  readonly ports: ServePorts;
}

/** Starts nodes that a killed run has left stopped. Rejects with errors of the config before it makes other calls. */
export async function served(shell: CliContext, loaded: LoadedConfig): Promise<Served> {
  const { config, path } = loaded;
  await startStoppedFirst(loaded, shell.clock, shell.warn);
  const vault = await openVault(config.vault, path);
  const nodes = await servedNodes(shell, loaded, vault);
  await openSigner(loaded);
  await warnOfMissing(shell, loaded);
  const world = { shell, loaded, vault };
  const steps = await slotSteps(world);
  const { clock, warn } = shell;
  const known = await knownAlarms(world);
  const alarms = alarmBoard({ network: config.network, clock, channels: channelsOf(world), warn, known });
  await adoptFailures(world, nodes, alarms);
  const ports = { clock, pause, log: shell.note, provenSince: (...asked: Asked) => provenSince(world, ...asked) };
  const members = memberTurns({ open: () => openRegistry(shell, loaded), note: shell.note, alarms });
  const watchKeys = keyWatch(world, alarms);
  // Both once an hour, and after each sealed set.
  const deliver = async (signal: AbortSignal) => void (await Promise.all([members(signal), watchKeys(signal)]));
  const replication = () => replicationOf(world, nodes);
  const replicas = () => replicasOf(loaded, nodes);
  return { nodes, ports: { steps, alarms, deliver, replication, replicas, ...ports, ...pings(loaded) } };
}

async function replicationOf({ shell, loaded }: StepsWorld, nodes: readonly ServedNode[]): Promise<NodeReplication[]> {
  const found: NodeReplication[] = [];
  for (const { name } of nodes) {
    const node = getNode(loaded.config, name);
    if (isChainNode(node)) continue;
    try {
      const prepared = await prepareNode(loaded, node);
      const seen = isCompared(prepared) ? await replicationNow(shell, loaded, prepared) : undefined;
      if (seen !== undefined) found.push(seen);
    } catch (error) {
      // Its next run reports it.
      if (!(error instanceof LedgerholdError)) throw error;
    }
  }
  return found;
}

/** Of nodes whose database `ledgerhold lightning` replicates. */
async function replicasOf({ config }: LoadedConfig, nodes: readonly ServedNode[]): Promise<NodeReplication[]> {
  const found: NodeReplication[] = [];
  for (const { name } of nodes) {
    const node = getNode(config, name);
    const folder = isChainNode(node) ? undefined : getSetLedger(node.protocol).getReplicationFolder?.(node);
    if (folder === undefined) continue;
    const fault = await replicaFault(folder);
    // The size of what is missing may change: the fault stays the same.
    found.push({ node: name, ...(fault ? { wrong: [fault.what], reason: fault.code } : { wrong: [] }) });
  }
  return found;
}

/** Warns of missing secrets at the start, not at the first alarm or run that needs them. */
async function warnOfMissing(shell: CliContext, { config, secrets }: LoadedConfig): Promise<void> {
  for (const { path, secret } of findSecrets(config)) {
    // The start does not wait for another service.
    if (secret.secretsManager !== undefined) continue;
    try {
      await readSecret(secret, secrets);
    } catch (error) {
      if (!(error instanceof SecretMissing)) throw error;
      shell.warn(`${path}: ${error.message}. ${error.remedy} Then start \`ledgerhold serve\` again.`);
    }
  }
}

async function servedNodes(shell: CliContext, loaded: LoadedConfig, vault: Vault): Promise<ServedNode[]> {
  const nodes: ServedNode[] = [];
  // The vault may enable a chain that the config has disabled, without a restart.
  const enabled = loaded.config.nodes.filter((node) => node.enabled || isChainNode(node));
  const onAws = enabled.filter((node) => isOnAws(loaded, node));
  const here = enabled.filter((node) => !isOnAws(loaded, node));
  for (const { name } of onAws) shell.note(`${name}: its runs and alarms are on AWS, not here`);
  for (const each of here) {
    if (isChainNode(each)) {
      const { timeZone } = loaded.config;
      const expect = (now: Date) => expected(vault, each, timeZone, now);
      const goesOn = () => findContinuationSlot(vault, each.name);
      const findReplacement = (now: Date) => findRecentReplacement(vault, each.name, now);
      nodes.push({
        name: each.name,
        schedule: createSchedule(getIntervalSeconds(each), timeZone),
        expect,
        goesOn,
        findReplacement,
      });
      continue;
    }
    const prepared = await prepareNode(loaded, each);
    refuseSnapshots(prepared);
    const { name } = prepared.node;
    nodes.push({ name, schedule: createSchedule(getIntervalSeconds(prepared.node), loaded.config.timeZone) });
  }
  // A member with a folder gets its files from here.
  if (nodes.length > 0 || (onAws.length > 0 && loaded.config.members !== undefined)) return nodes;
  if (onAws.length > 0) {
    throw new UsageError(
      'all nodes of the config are backed up on AWS',
      'See `ledgerhold status`. Nothing is to be done here.',
    );
  }
  throw new UsageError('no node of the config is enabled', 'Take `enabled: false` out of one of them.');
}

/** Whether the deployed schedules run this node. */
const isOnAws = ({ config }: LoadedConfig, node: AnyNode): boolean =>
  isChainNode(node) ? deploymentOf(config, node) !== undefined : runsOnAws(config, node);

async function expected(vault: Vault, node: EthereumNode, timeZone: string, now: Date): Promise<Expectation> {
  const settings = await readCurrentSettings(vault, node.name, getInitialSettings(node));
  const { enabled, since } = settings;
  const slot = findDueSlot(settings, timeZone, now);
  const every = createSchedule(settingsEvery(settings), timeZone);
  return { enabled, schedule: every, slot, since: since === null ? undefined : new Date(since) };
}

type Asked = Parameters<ServePorts['provenSince']>;

async function provenSince({ vault, loaded }: StepsWorld, ...[node, since]: Asked): Promise<Date | undefined> {
  const trust = await loadTrustedKeys(vault, await readConfigPublicKeys(loaded));
  const meant = getNode(loaded.config, node);
  const payloads = getPayloadNode(meant);
  const readSetTime = async (name: string) => (await findNewestVerifiedSet(vault, name, trust, since))?.value.sealedAt;
  const readChainTime = async () => {
    const manifest = await findNewestSignedManifest(vault, node, trust, since);
    return manifest && (await readRecoveryPoint(vault, manifest.value));
  };
  const times = [
    isChainNode(meant) ? await readChainTime() : await readSetTime(node),
    ...(payloads === undefined ? [] : [await readSetTime(payloads.name)]),
  ];
  // The older one counts: the chain, or its payloads.
  const oldest = Math.min(...times.map((time) => (time === undefined ? Number.NaN : Date.parse(time))));
  return Number.isNaN(oldest) ? undefined : new Date(oldest);
}

async function knownAlarms({ shell, loaded }: StepsWorld) {
  const file = createJsonStore<KnownAlarms>(loaded.path(`.ledgerhold/alarms-${loaded.config.network}.json`));
  try {
    return { before: (await file.read()) ?? {}, file };
  } catch (error) {
    shell.warn(`the same notices may be sent again: ${getErrorMessage(error)}`);
    return { before: {}, file };
  }
}

function channelsOf({ shell, loaded }: StepsWorld): Channel[] {
  const { command, webhook } = loaded.config.notify ?? {};
  const channels: Channel[] = [];
  const kept = (channel: Channel, name: string): Channel => ({
    ...channel,
    untold: createJsonStore(loaded.path(`.ledgerhold/untold-${loaded.config.network}-${name}.json`)),
  });
  if (command !== undefined) {
    const [program = '', ...rest] = command;
    const argv = [resolveProgramPath(program, loaded.path), ...rest];
    channels.push(kept(commandChannel({ argv, cwd: loaded.path('.'), env: shell.env }), 'command'));
  }
  if (webhook !== undefined) {
    const { url, secret } = webhook;
    const key = secret === undefined ? {} : { secret: () => readSecret(secret, loaded.secrets) };
    channels.push(kept(webhookChannel({ url, http: httpTo(url), clock: shell.clock, pause, ...key }), 'webhook'));
  }
  return channels;
}

function pings({ config }: LoadedConfig): Pick<ServePorts, 'ping' | 'pingSeconds'> {
  const { deadMansSwitch } = config.notify ?? {};
  if (deadMansSwitch === undefined) return { ping: async () => {} };
  const { url, every } = deadMansSwitch;
  const http = httpTo(url);
  return {
    ping: (signal) => ping({ url, http, pause }, signal),
    ...(every !== undefined && { pingSeconds: every }),
  };
}

const httpTo = (url: string) => createGuardedHttp(allowOrigins([url]));

/** Takes over failures that the vault has from earlier processes: their notices were sent then. */
async function adoptFailures(world: StepsWorld, nodes: readonly ServedNode[], alarms: AlarmBoard): Promise<void> {
  for (const { name } of nodes) {
    const missing = await lastMissing(world, name);
    if (missing !== undefined) alarms.adopt('IDENTITIES_MISSING', name, missing);
    const payloads = getPayloadNode(getNode(world.loaded.config, name));
    const failed = (await lastFailure(world, name)) ?? (payloads && (await lastFailure(world, payloads.name)));
    // There was no notice for an interruption or a killed process.
    if (failed === undefined || [Interrupted.name, PROCESS_GONE].includes(failed.error)) continue;
    alarms.adopt(alarmOfRun(failed.error), name, reasonOf(failed.slot, failed.error));
  }
}

/** Why the newest set has no identities, if a scheduled run has reported it. The first run reports an unreadable vault. */
async function lastMissing({ vault }: StepsWorld, node: string): Promise<string | undefined> {
  try {
    for await (const { value } of readManifestsNewestFirst(vault, node)) {
      const identities = getIdentitiesState(value);
      return value.reason === 'schedule' && identities?.state === 'missing' ? identities.error : undefined;
    }
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
  }
  return undefined;
}

/** Undefined also if the vault cannot be read: the first run reports that. */
async function lastFailure({ shell, vault }: StepsWorld, node: string) {
  try {
    const { failed } = await standingOf(vault, node, shell.clock.now());
    return failed?.error === undefined ? undefined : { slot: failed.slot, error: failed.error.name };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    shell.warn(`${node}: its last failure cannot be read: ${error.message}`);
    return undefined;
  }
}
