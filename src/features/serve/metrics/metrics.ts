import { Counter, Gauge, Registry } from 'prom-client';
import { ALARMS } from '#core/alarms/alarms.ts';
import { type Assessment, type NodeVerdict, Recovery, State } from '#core/checks/findings.ts';
import type { Clock } from '#core/ports.ts';
import type { AlarmBoard } from '../alarms/alarm-board.ts';
import type { ServePorts } from '../scheduler/ports.ts';
import type { SlotSteps } from '../slots/slot-work.ts';
import { METRICS, type MetricLabels, type MetricName, STALE_AFTER_SECONDS, toFullMetricName } from './names.ts';

type ObservedPorts = Pick<ServePorts, 'assess' | 'alarms' | 'steps'>;

/** The metrics of one `serve`. They come from memory: a scrape runs no check and reads no vault. */
export interface ServeMetrics {
  /** Returns the same ports, which also record their assessments and runs. A node's counts outlast a new config. */
  observe<Ports extends ObservedPorts>(nodes: readonly string[], ports: Ports): Ports;
  /** Resolves to Prometheus's text format. */
  render(): Promise<string>;
}

interface RunStatistics {
  sealed: number;
  failed: number;
  lastSeconds?: number;
}

type AddSample = <Name extends MetricName>(name: Name, labels: MetricLabels<Name>, value: number | undefined) => void;

export function createServeMetrics(network: string, clock: Clock): ServeMetrics {
  const readSeconds = () => clock.now().getTime() / 1000;
  const startedAt = readSeconds();
  const runs = new Map<string, RunStatistics>();
  let alarms: AlarmBoard | undefined;
  let last: { readonly assessment: Assessment; readonly endedAt: number } | undefined;

  const recordRuns =
    (steps: SlotSteps): SlotSteps['backup'] =>
    async (node, slot, signal, extra) => {
      const statistics = runs.get(node) ?? { sealed: 0, failed: 0 };
      const start = readSeconds();
      const run = await steps.backup(node, slot, signal, extra).catch((error: unknown) => {
        if (!signal.aborted) statistics.failed += 1;
        throw error;
      });
      if (run.outcome === 'sealed') {
        statistics.sealed += 1;
        statistics.lastSeconds = Math.max(0, readSeconds() - start);
      }
      return run;
    };

  const addSamples = (add: AddSample) => {
    // The clock may also have stepped back.
    const isStale = Math.abs(readSeconds() - (last?.endedAt ?? startedAt)) > STALE_AFTER_SECONDS;
    const assessment = isStale ? undefined : last?.assessment;
    const raised = alarms?.listRaised() ?? [];
    const needsAttention = isStale || raised.length > 0 || assessment?.needsAttention;
    add('start_time_seconds', {}, startedAt);
    add('assessment_timestamp_seconds', {}, last?.endedAt);
    add('assessment_stale', {}, Number(isStale));
    add('needs_attention', {}, needsAttention === undefined ? undefined : Number(needsAttention));
    for (const { alarm, node } of raised) add('alarm_raised', { alarm, subject: node, level: ALARMS[alarm].level }, 1);
    for (const { channel, count } of alarms?.listBacklogs() ?? [])
      add('notifications_unsent', { receiver: channel }, count);
    for (const [node, { sealed, failed, lastSeconds }] of runs) {
      add('runs_total', { node, result: 'sealed' }, sealed);
      add('runs_total', { node, result: 'failed' }, failed);
      add('last_run_duration_seconds', { node }, lastSeconds);
    }
    if (assessment !== undefined) addAssessment(add, assessment);
    else addUnknownNodes(add, last?.assessment.recovery.map((each) => each.node) ?? [...runs.keys()]);
  };

  return {
    observe: (nodes, ports) => {
      for (const node of runs.keys()) if (!nodes.includes(node)) runs.delete(node);
      for (const node of nodes) if (!runs.has(node)) runs.set(node, { sealed: 0, failed: 0 });
      alarms = ports.alarms;
      const assess = async () => {
        const assessment = await ports.assess();
        last = { assessment, endedAt: readSeconds() };
        return assessment;
      };
      return { ...ports, assess, steps: { ...ports.steps, backup: recordRuns(ports.steps) } };
    },
    render: () => renderSamples(network, addSamples),
  };
}

function addUnknownNodes(add: AddSample, nodes: readonly string[]): void {
  for (const node of nodes) addRestorable(add, node, 'unknown');
  addStates(
    add,
    'unknown',
    nodes.map((node) => ({ node, state: 'unknown' })),
  );
}

function addStates(add: AddSample, network: State, nodes: readonly Pick<NodeVerdict, 'node' | 'state'>[]): void {
  for (const state of State.options) {
    add('state', { state }, Number(state === network));
    for (const verdict of nodes) add('node_state', { node: verdict.node, state }, Number(state === verdict.state));
  }
}

function addAssessment(add: AddSample, assessment: Assessment): void {
  const { checkedAt, recovery, findings, notChecked } = assessment;
  addStates(add, assessment.state, assessment.nodes);

  for (const { node, restorable, lossSeconds, maxLossSeconds, nextRunAt, ...known } of recovery) {
    addRestorable(add, node, restorable);
    for (const [kind, each] of Object.entries({
      read: known.read,
      restore: known.restoreTested,
      key: known.keyConfirmed,
    }))
      add(
        'evidence_timestamp_seconds',
        { node, kind },
        each && (each.at && each.state !== 'bad' ? toSeconds(each.at) : 0),
      );
    // A time instead of an age, so that the age is also right between two assessments.
    if (lossSeconds !== undefined)
      add('recovery_point_timestamp_seconds', { node }, toSeconds(checkedAt) - lossSeconds);
    add('max_loss_seconds', { node }, maxLossSeconds);
    if (nextRunAt !== undefined) add('next_run_timestamp_seconds', { node }, toSeconds(nextRunAt));
  }
  for (const { id, subject, severity, level } of findings) add('findings', { check: id, subject, severity, level }, 1);
  for (const { id, subject = '' } of notChecked) add('checks_skipped', { check: id, subject }, 1);
}

function addRestorable(add: AddSample, node: string, restorable: Recovery['restorable']): void {
  for (const state of Recovery.shape.restorable.options)
    add('restorable', { node, state }, Number(state === restorable));
}

const toSeconds = (time: string): number => Date.parse(time) / 1000;

/** Each scrape gets a new registry, so that nothing that has ended stays in it. Samples with the same labels add up. */
function renderSamples(network: string, addSamples: (add: AddSample) => void): Promise<string> {
  const registry = new Registry();
  const metrics = new Map<MetricName, Counter | Gauge>();
  const createMetric = (name: MetricName) => {
    const { help, labels } = METRICS[name];
    const options = { name: toFullMetricName(name), help, labelNames: ['network', ...labels], registers: [registry] };
    return name.endsWith('_total') ? new Counter<string>(options) : new Gauge<string>(options);
  };
  addSamples((name, labels, value) => {
    if (value === undefined) return;
    const metric = metrics.get(name) ?? createMetric(name);
    metrics.set(name, metric);
    metric.inc({ network, ...labels }, value);
  });
  return registry.metrics();
}
