import { awsAlarms } from '#core/alarms/alarms.ts';
import { getStackName } from '#core/aws/deployed-names.ts';
import { toAssessment } from '#core/checks/assessment.ts';
import type { Assessment } from '#core/checks/findings.ts';
import type { MessageFinding, Observation } from '#core/checks/messages.ts';
import { createStackSetup, type Setup } from '#core/checks/remedy.ts';
import { isOutage, raisesAlarm } from '#core/checks/results.ts';
import type { SourceNode, WatchedNode } from '#core/checks/watched-node.ts';
import { listData } from '#core/kinds/kinds.ts';
import type { Gauges, Journal } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { readInOnePass } from '#vault/access/listing-cache.ts';
import type { NodeLog } from '#vault/audit/backups.ts';
import { listExistingNodes } from '#vault/audit/nodes.ts';
import { createInspector, createNotSeenFromAwsFinding, type Inspector } from '#vault/checks/inspect.ts';
import { checkKmsKeys, KEYS_CHECK } from '#vault/checks/keys.ts';
import { findCurrentLosses, LOSS_CHECK, toLossFindings } from '#vault/checks/loss.ts';
import { createVaultCheckJobs, VAULT_CHECKS } from '#vault/checks/node-checks.ts';
import type { CheckedNode } from '#vault/checks/ports.ts';
import { createRetiredNodeJobs } from '#vault/checks/retired.ts';
import { runCheckJob } from '#vault/checks/run.ts';
import { addWaits, createWaitPorts, type WaitPorts } from '#vault/checks/waits.ts';
import { resolveTrustedKeys, type Trust } from '#vault/logs/trust.ts';
import type { watchdog } from './contract.ts';
import { readFirstSight, standInForMachine } from './machines.ts';
import { createMeasurer, type Measurer, toMeasuredFinding, toUnmeasuredFinding } from './measurer.ts';
import {
  emitBackupAge,
  emitDrillOutcome,
  emitFindingCounts,
  emitRunTimes,
  emitWaitForFirstDrill,
  holdGauges,
} from './node-gauges.ts';
import type { WatchdogPorts } from './ports.ts';
import { emitRdsReplicationFaultCount } from './watch-replication.ts';
import { createSnapshotWatch, emitSnapshotQuota } from './watch-snapshots.ts';

/** Nodes checked at once. 100 nodes of about 20 S3 reads each then take seconds, far below S3's 5,500 reads/s. */
const NODE_CONCURRENCY = 10;

/** Their alarms keep their state without a value, so CHECK_FAILED says that RDS or KMS does not answer. */
const OUTSIDE_VAULT = ['KeysEndangered', 'SnapshotQuotaUsed', 'ReplicationFaults'];

/** They have a value only while there is a finding, so that a healthy network pays for none. */
const RETENTION_GAUGES = {
  HISTORY_GAP: 'HistoryGaps',
  POLICY_SHORTENED: 'PolicyWaits',
  READ_BACK_OVERDUE: 'ReadBackWaits',
} as const;

const CHECK_TIMEOUT_SECONDS = 120;

export async function run(input: InputOf<typeof watchdog>, ports: WatchdogPorts): Promise<OutputOf<typeof watchdog>> {
  if (input.test === undefined && input.listsTopics !== true)
    return readInOnePass(ports.vault, (view) => watch(input, ports, view));

  const test = input.test && (await ports.messenger?.sendTest(input.network, input.test.sender));
  const hasFailed = test !== undefined && test.outcome !== 'sent';
  return { watched: 0, unreadable: 0, test, topics: hasFailed ? undefined : await ports.listTopics?.() };
}

/** Runs the checks that need only the vault and AWS, and emits their gauges. What cannot be measured has no value. */
async function watch(
  input: InputOf<typeof watchdog>,
  given: WatchdogPorts,
  view: Vault,
): Promise<OutputOf<typeof watchdog>> {
  const rds = createSnapshotWatch(input, { ...given, vault: view });
  const ports: WatchdogPorts = { ...given, gauges: rds.gauges };
  const { network, snapshots, ofNetwork, nodes, sources = [] } = input;
  const { vault, clock, gauges, journal } = ports;
  const measurer = createMeasurer(journal);
  const setup = createStackSetup(input.stack ?? getStackName(network, { group: 1 }), network);
  const toEntry = async (watched: WatchedNode) => {
    const { node, hasMachine } = watched;
    let since: Date | undefined;
    if (hasMachine)
      await measurer.tryMeasure(
        'MachineChecks',
        { node },
        async () => void (since = await readFirstSight(vault, node)),
      );
    const { roles = [] } = sources.find((source) => source.node === node) ?? {};
    return [watched, { ...toCheckedNode(watched, since), roles }] as const;
  };
  const checked = new Map(await mapConcurrent(nodes, toEntry, NODE_CONCURRENCY));
  const known = [...checked.values(), ...listUnwatchedSources(sources, nodes)];
  const readTrust = memoizeFirstCall<Trust>(async () =>
    resolveTrustedKeys(vault, [await ports.publicKeyPem(), ...(input.earlierKeys ?? [])]),
  );
  const checkPorts = { ...ports, network, now: clock.now(), readTrust, inspectSecret: ports.secretState };
  const verifySnapshots: Inspector['verifySnapshots'] = async (manifest) => [
    ...(await rds.verify(manifest)),
    ...listData(manifest, 'janitor').map(({ id }) => createNotSeenFromAwsFinding(id)),
  ];
  const createWaits = (read: Vault): WaitPorts =>
    createWaitPorts(createInspector(known, { ...checkPorts, verifySnapshots, vault: read }), readTrust);
  const looks = { cached: createWaits(view), uncached: createWaits(vault) };
  const { inspector } = looks.uncached;
  const [seen] = await Promise.all([
    mapConcurrent(checked, (each) => watchNode(...each, looks, ports, measurer, setup), NODE_CONCURRENCY),
    // A vault that was taken over has an earlier key.
    mapConcurrent(input.earlierKeys?.length ? checked.values() : [], (node) =>
      measurer.tryMeasure('DrillAge', { node: node.name }, () => emitWaitForFirstDrill(node, inspector, gauges)),
    ),
    ofNetwork && measurer.tryMeasure('KeysEndangered', {}, async () => watchKeys(input, await rds.listKeys(), ports)),
    ofNetwork &&
      snapshots &&
      measurer.tryMeasure('SnapshotQuotaUsed', {}, () => emitSnapshotQuota(network, input.snapshotQuotas ?? {}, ports)),
  ]);
  const assessments = seen.flatMap((assessment) => assessment ?? []);
  const watched = assessments.length;
  const ofNodes = assessments.flatMap((each) => each.findings);
  const unreadable = nodes.length - watched;
  // WATCHDOG_SILENT stands for all of them. A 0 would end a raised alarm, which would page again afterwards.
  const isBlind = watched === 0 && unreadable > 0;

  const ofVault = isBlind
    ? []
    : await watchKeptBackups(input.watched, { ...inspector, nodes: [...checked.values()] }, ports, setup);
  const findings = [...ofNodes, ...ofVault];
  // A retired node has no alarms of its own.
  const failed = [...ofNodes.filter(isReportedByCheckFailed), ...ofVault.filter(({ level }) => level === 'page')];
  const unmeasured = measurer.failures.filter(({ name }) => OUTSIDE_VAULT.includes(name));
  if (!isBlind) gauges.set('FailedChecks', failed.length + unreadable + unmeasured.length, { network });
  emitNetworkCounts(findings, isBlind, { gauges, network });
  // Each stack has its own schedule, so its run must not speak for the others.
  if (!ofNetwork && nodes[0]) gauges.set('WatchdogRuns', 1, { network, node: nodes[0].node });
  const isSilent = isBlind && !(await isReportedByKeyEndangered(ports, measurer));
  if (ofNetwork || isSilent) gauges.set('NodesWatched', isSilent ? 0 : Math.max(1, watched), { network });
  gauges.set('NodesUnreadable', unreadable, { network });
  journal.note('not checked', {
    except: [...VAULT_CHECKS, KEYS_CHECK].map(({ id }) => id).join(' '),
    needs: 'the config or the running nodes; `ledgerhold status` has both',
  });

  // Every gauge is out by now, so a message cannot delay or hide an alarm.
  const observation = observeProblems(network, findings, measurer, { isBlind, isSilent });
  const problems = [...observation.findings, ...assessments.flatMap(listUncheckedSecrets)];
  await ports.messenger?.sendNewProblems({
    ...observation,
    findings: problems,
    network,
    schedule: nameSchedule(input),
    isStaggered: !ofNetwork,
    setup,
  });

  measurer.throwUnexpectedError();
  return { watched, unreadable };
}

/** No node is in two schedules, and only one measures the network. */
const nameSchedule = ({ ofNetwork, nodes }: InputOf<typeof watchdog>): string =>
  ofNetwork ? 'network' : `node-${nodes[0]?.node}`;

/** A blind run has no findings, and a 0 would end a raised alarm. */
function emitNetworkCounts(
  findings: readonly Assessment['findings'][number][],
  isBlind: boolean,
  { gauges, network }: { readonly gauges: Gauges; readonly network: string },
): void {
  if (isBlind) return;
  const count = (name: string) => findings.filter(({ alarm }) => alarm === name).length;

  gauges.set('KeysUnconfirmed', count('KEY_UNCONFIRMED'), { network });
  for (const [name, gauge] of Object.entries(RETENTION_GAUGES))
    if (count(name) > 0) gauges.set(gauge, count(name), { network });
  gauges.set('Disagreements', count('COUNTERPARTY_DISAGREES'), { network });
}

/** Joins the findings of the checks with those of the measurements, and with the failures that raise an alarm. */
function observeProblems(
  network: string,
  checked: readonly Assessment['findings'][number][],
  { findings: measured, failures }: Measurer,
  { isBlind, isSilent }: Readonly<Record<'isBlind' | 'isSilent', boolean>>,
): Observation {
  const alarm = isSilent ? 'WATCHDOG_SILENT' : 'CHECK_FAILED';
  const isExplainedByKey = isBlind && !isSilent;
  const unmeasured = failures
    .filter(({ name }) => name !== 'DrillAge' && name !== 'MachineChecks')
    .map((failure) => toUnmeasuredFinding(failure, network, alarm));
  const findings = [...checked, ...measured, ...(isExplainedByKey ? [] : unmeasured)];

  const undecided = checked.filter((each) => isOutage(each) || (each.severity === 'unknown' && each.level !== 'show'));
  const unchecked = new Set([...undecided, ...unmeasured].map(({ subject }) => subject));
  // An outage of the checks of the whole vault also hides what they had found for single nodes.
  const isVaultUnchecked = isBlind || undecided.some((each) => each.subject === network && isOutage(each));
  return { findings, isUnchecked: (subject) => isVaultUnchecked || unchecked.has(subject) };
}

/** Secrets that cannot be inspected raise their alarm without a finding, unless an outage explains it. */
function listUncheckedSecrets({ findings, notChecked }: Assessment): MessageFinding[] {
  if (findings.some(isOutage)) return [];

  return notChecked
    .filter(({ id }) => id === 'secrets')
    .map(({ subject = '', reason, remedy, problem }) => {
      const text = `its secrets cannot be checked: ${reason}`;
      const finding = toMeasuredFinding('IDENTITY_UNREADABLE', subject, { text, remedy });
      // The reason may have the id of the failed request, so it differs each time.
      return { ...finding, nodes: [subject], severity: 'unknown', cause: `${problem} ${subject}` };
    });
}

/** Whether the vault is unreadable because of a key that pages by itself. Any other endangered key must hide nothing. */
async function isReportedByKeyEndangered(ports: WatchdogPorts, { failures, tryMeasure }: Measurer): Promise<boolean> {
  const faults: (string | undefined)[] = [];
  for (const key of ports.readingKeys ?? [])
    await tryMeasure('KeysEndangered', { key }, async () => void faults.push(await ports.findKeyProblem(key)));
  const areKeysChecked = failures.every(({ name }) => name !== 'KeysEndangered');
  return areKeysChecked && faults.some((fault = '') => /^(Disabled|Pending)/.test(fault));
}

/** An alarm for each node would count against the 500 resources of a stack, so the newer alarms share one. */
const isReportedByCheckFailed = ({ level, alarm }: Assessment['findings'][number]): boolean =>
  level === 'page' && (alarm === 'CHECK_FAILED' || !awsAlarms.some((name) => name === alarm));

/** The disabled ones, and those of other groups. Their schedules come from their backups. */
const listUnwatchedSources = (sources: readonly SourceNode[], watched: readonly WatchedNode[]): CheckedNode[] =>
  sources
    .filter(({ node }) => watched.every((each) => each.node !== node))
    .map(({ node, ...facts }) => ({ name: node, kind: 'sets', ...facts }));

const toCheckedNode = (
  {
    node,
    everySeconds,
    timeZone,
    at,
    chain,
    credentials,
    identities,
    mutedCounterparties,
    ignoredDatabases,
    hasKeySecrets,
    hasMachine,
  }: WatchedNode,
  since: Date | undefined,
): CheckedNode => ({
  mutedCounterparties,
  ignoredDatabases,
  hasKeySecrets,
  name: node,
  kind: chain === undefined ? 'sets' : 'chain',
  schedule: {
    enabled: chain?.enabled ?? true,
    everySeconds,
    timeZone,
    at,
    isOnAws: true,
    hasMachine,
    ...(since && { since }),
    ...(chain && { chain: node }),
  },
  secrets: { credentials, identities },
});

/** Resolves to undefined if the node's backups cannot be read. */
async function watchNode(
  watched: WatchedNode,
  node: CheckedNode,
  { cached, uncached }: Readonly<Record<'cached' | 'uncached', WaitPorts>>,
  ports: WatchdogPorts,
  { tryMeasure }: Measurer,
  setup: Setup,
): Promise<Assessment | undefined> {
  const { clock, gauges, journal } = ports;
  const { network, now } = cached.inspector;
  const about = { node: node.name };
  // Query RDS even if the vault is unreadable.
  await tryMeasure('ReplicationFaults', about, () => emitRdsReplicationFaultCount(network, watched, ports));

  const look = async (waitPorts: WaitPorts) => {
    const { inspector } = waitPorts;
    const held = holdGauges(gauges, watched);
    const hasBackups = await tryMeasure('RpoAge', about, () => emitBackupAge(watched, node, inspector, held));
    const hasRuns = await tryMeasure('ScheduleSilence', about, () => emitRunTimes(node, inspector, held));
    if (!hasBackups || !hasRuns) return { inspector, held };

    const options = { clock, timeoutSeconds: CHECK_TIMEOUT_SECONDS };
    const found = await mapConcurrent(createVaultCheckJobs(node, inspector), (job) => runCheckJob(job, options), 1);
    const results = await addWaits(found, [node], waitPorts);
    const recovery = [await inspector.readRecovery(node)];
    return { inspector, held, assessment: toAssessment({ now, results, setup, skipped: [], recovery }) };
  };

  const first = await look(cached);
  // A run may have written after a listing, so no alarm is raised on the cache's word.
  const hasAlarm = first.assessment?.findings.some(raisesAlarm) === true;
  const { inspector, held, assessment } = hasAlarm ? await look(uncached) : first;
  await tryMeasure('DrillAge', about, () => emitDrillOutcome(node, inspector, gauges));
  if (assessment === undefined) {
    held.release();
    return undefined;
  }
  held.release(assessment.findings);
  if (watched.hasMachine) await tryMeasure('MachineChecks', about, () => standInForMachine(node, cached, gauges));
  logAssessment(journal, assessment);
  const areSecretsChecked = !assessment.notChecked.some(({ id }) => id === 'secrets');
  emitFindingCounts(watched, assessment.findings, areSecretsChecked, { gauges, network });
  return assessment;
}

/**
 * Reports what the audit has found, and looks at the versions of the newest manifests. With the names of all `scheduled`
 * nodes, also reports what was found in the backups of the others.
 */
async function watchKeptBackups(
  scheduled: readonly string[] | undefined,
  inspector: Inspector,
  { vault, clock, journal }: WatchdogPorts,
  setup: Setup,
): Promise<Assessment['findings']> {
  const { network, nodes, readTrust } = inspector;
  if (nodes.length === 0 && scheduled === undefined) return [];

  let retired: NodeLog[] = [];
  const run = async (signal: AbortSignal) => {
    const ports = { vault, role: 'first', trust: await readTrust(), clock, signal, readsOnlyDocuments: true } as const;
    const first = { ...(await findCurrentLosses(ports, nodes)), address: vault.url };
    if (scheduled !== undefined) {
      const existing = await listExistingNodes(first.audit ? { audits: [first.audit] } : { vaults: [vault] });
      retired = existing.filter(({ name }) => !scheduled.includes(name));
    }
    return toLossFindings({ known: [], vaults: [first], publicKey: 'FILE', isOnAws: true }, clock.now());
  };

  const options = { clock, timeoutSeconds: CHECK_TIMEOUT_SECONDS };
  const ofLosses = await runCheckJob({ check: LOSS_CHECK, subject: network, run }, options);
  const jobs = retired.flatMap((node) => createRetiredNodeJobs({ ...node, isOnAws: true }, inspector));
  const results = [ofLosses, ...(await mapConcurrent(jobs, (job) => runCheckJob(job, options)))];

  const assessment = toAssessment({ now: clock.now(), results, setup, skipped: [], recovery: [] });
  logAssessment(journal, assessment);
  return assessment.findings;
}

function logAssessment(journal: Journal, { recovery, findings, notChecked }: Assessment): void {
  for (const { node, restorable, backup = '' } of recovery) journal.note('recovery', { node, restorable, backup });
  for (const { id, subject, severity, level, code, alarm = '', waits, message, remedy = '' } of findings) {
    // The logger has a `level` of its own.
    const urgency = { alarmLevel: level, ...(waits && { waitsUntil: waits.until, waitsFor: waits.for }) };
    journal.note('found', { node: subject, check: id, severity, code, alarm, ...urgency, text: message, remedy });
  }
  for (const { id, subject = '', reason } of notChecked)
    journal.note('not checked', { node: subject, check: id, reason });
}

async function watchKeys(
  { network, keys }: InputOf<typeof watchdog>,
  snapshotKeys: readonly string[],
  ports: WatchdogPorts,
): Promise<MessageFinding[]> {
  const all = [...ports.keys, ...ports.vaultKeys, ...keys, ...snapshotKeys];
  const inspectKey = async (key: string) =>
    all.includes(key) ? { fault: await ports.findKeyProblem(key) } : ports.inspectKey(key);
  const findings = await checkKmsKeys({ ...ports, inspectKey }, { all, ofVault: ports.vaultKeys });
  const now = ports.clock.now();
  const results = [{ check: KEYS_CHECK, subject: network, checkedAt: now, findings }];
  const assessment = toAssessment({ now, results, skipped: [], recovery: [] });
  logAssessment(ports.journal, assessment);
  ports.gauges.set('KeysEndangered', assessment.findings.length, { network });
  return assessment.findings;
}
