import { runsOnAws, writesUnencrypted } from '../../../config/from-aws.ts';
import type { SetNode } from '../../../config/nodes.ts';
import type { Config } from '../../../config/schema.ts';
import { LOG_BEHIND_SECONDS } from '../../../core/restore/points.ts';
import { formatRetention, type Keep } from '../../../core/snapshots/budget.ts';
import { snapshotSources } from '../../../features/backup/snapshot-sources.ts';
import { archivedServer } from '../../../features/restore/plan/wal/servers.ts';
import type { LoadedConfig } from '../../../features/shared/config.ts';
import { formatSeconds, formatTable } from '../../../features/shared/format.ts';
import type { PreparedNode } from '../../../features/shared/nodes.ts';
import type { LiveSet, RetentionPlan } from '../../../vault/sets/retain.ts';

export interface NodePlan {
  readonly prepared: PreparedNode;
  readonly everySeconds: number;
  readonly calls: ReadonlyMap<string, string>;
  /** How many sets are kept. Without any rule: all of them. */
  readonly keep: Keep;
  /** Absent if retention would refuse. Then there is a warning. */
  readonly retained?: RetentionPlan['sets'];
  readonly warnings: readonly string[];
}

export function planNouns(
  { config }: LoadedConfig,
  vault: string,
  nodes: readonly NodePlan[],
): Record<string, unknown> {
  return {
    network: config.network,
    vault,
    encrypted: encryptedFor(config),
    nodes: nodes.map(({ prepared: { node, plan }, everySeconds, calls, retained = [], warnings }) => ({
      node: node.name,
      protocol: node.protocol,
      everySeconds,
      rpoSeconds: everySeconds,
      ...(snapshotSources(node).length > 0 && { rpoByLogSeconds: LOG_BEHIND_SECONDS }),
      waves: plan.waves,
      order: plan.order,
      reasons: plan.reasons,
      calls: Object.fromEntries(calls),
      retention: retained.map(({ set, keep, reasons }) => ({
        set: set.stored.id,
        keep,
        reasons,
        ...(set.snapshots.size > 0 && { snapshots: namesOf(set) }),
      })),
      warnings,
    })),
  };
}

export function planText(
  { config }: LoadedConfig,
  vault: string,
  nodes: readonly NodePlan[],
  more: readonly string[],
): string[] {
  return [
    ...formatTable([
      ['network', config.network],
      ['vault', vault],
      ['encrypted', encryptedFor(config)],
      ['signed', config.signing.keyFile ?? config.signing.kms ?? ''],
    ]),
    ...nodes.flatMap(nodeText),
    ...more,
  ];
}

function nodeText({ prepared, everySeconds, calls, keep, retained, warnings }: NodePlan): string[] {
  const { node, protocol, plan } = prepared;
  const every = formatSeconds(everySeconds);
  return [
    '',
    `${node.name}  ${protocol.title}`,
    ...plan.waves.flatMap((wave, index) => [
      `  wave ${index + 1}${index === 0 ? '' : ', when all of wave ' + index + ' have ended'}`,
      ...formatTable(
        wave.map((component) => [`    ${component}`, calls.get(component) ?? '', plan.reasons[component] ?? '']),
      ),
    ]),
    ...formatTable([
      ['  every', `${every}: at most the changes of the last ${every} and of one run are in no set (RPO)`],
      ...byLog(node),
      ['  retention', `${formatRetention(keep) || 'keeps all sets'}; ${retentionText(retained)}`],
      ...dropped(retained ?? []),
      ...warnings.map((warning) => ['  warning', warning]),
    ]),
  ];
}

/** What `restore plan --at latest` loses of a node whose databases have a log. */
function byLog(node: SetNode): string[][] {
  const inRds = snapshotSources(node).map(({ component }) => component);
  const archived = Object.keys(node.components).filter((each) => archivedServer(node.components, each) !== undefined);
  const behind = formatSeconds(LOG_BEHIND_SECONDS);
  return [
    ...(inRds.length === 0
      ? []
      : [`about ${behind} of ${inRds.join(', ')}, if RDS keeps automated backups; \`status\` measures it`]),
    ...(archived.length === 0
      ? []
      : [`what pgBackRest has not archived yet of ${archived.join(', ')}; \`status\` measures it`]),
  ].map((text) => ['  by log', text]);
}

function retentionText(retained: NodePlan['retained']): string {
  if (retained === undefined) return 'nothing is removed: see the warning';
  if (retained.length === 0) return 'no sets yet';
  const drop = retained.filter(({ keep }) => !keep).length;
  return `of ${retained.length} sets ${retained.length - drop} are kept, ${drop} would be removed`;
}

/** Most sets that are shown. The JSON has all of them. */
const SHOWN = 20;

function dropped(retained: RetentionPlan['sets']): string[][] {
  return retained
    .slice(0, SHOWN)
    .map(({ set, keep, reasons }) => [
      `    ${set.stored.id}`,
      keep ? `kept: ${reasons.join('; ')}` : removal(set, reasons),
    ]);
}

function removal(set: LiveSet, reasons: readonly string[]): string {
  const snapshots = set.snapshots.size > 0 ? `, and the snapshots ${namesOf(set).join(', ')}` : '';
  return `removed: ${reasons.join('; ')}${snapshots}`;
}

/** Components on one volume share a snapshot. */
const namesOf = ({ snapshots }: LiveSet): string[] => [...new Set([...snapshots.values()].map(({ id }) => id))];

function encryptedFor(config: Config): string {
  const { encryption } = config;
  if (encryption === 'none') {
    const onAws = config.nodes.some((node) => runsOnAws(config, node));
    return onAws && !config.nodes.some((node) => writesUnencrypted(config, node))
      ? 'by the key of the deployed stack'
      : 'NO: encryption: none';
  }
  if (encryption.kms !== undefined) return `by KMS, ${encryption.kms}`;
  return `by age, to ${encryption.recipients.length === 1 ? '1 recipient' : `${encryption.recipients.length} recipients`}`;
}
