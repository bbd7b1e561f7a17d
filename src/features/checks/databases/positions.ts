import {
  type CheckFinding,
  getCause,
  toFailFinding,
  toOkFinding,
  toUnreadDatabaseFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { type LedgerholdError } from '#core/errors.ts';
import { buildReaderSourceLinks, type Part } from '#core/restore/fit.ts';
import type { ComponentReading, Counter } from '#core/sets/positions.ts';
import { describeReadersBehindPruning, evaluateInvariants, getReadingIfKnown } from '#core/sets/positions.ts';
import { NoSuchDatabase } from '#io/postgres/errors.ts';
import type { Protocol } from '#protocols/protocol.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import { describeConflictWithAllSources } from '#vault/checks/fit.ts';
import type { LivePosition } from '#vault/checks/ports.ts';
import {
  type ConfiguredPart,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
} from '../../restore/survey/parts.ts';
import { openLiveDatabases } from '../../shared/databases/database-readers.ts';
import { formatComparison } from '../../shared/format.ts';
import { loadHooksOfAll } from '../../shared/ledger-table.ts';
import type { Check, CheckContext } from '../check.ts';

/** Compares the positions of the running databases, within and across nodes. A forked node does not notice it itself. */
export const positionsCheck: Check = {
  id: 'positions',
  title: 'fork check',
  reportsOnNodes: true,
  otherAlarms: ['ORDER_VIOLATED'],
  run: async (ctx) => {
    const live = await ctx.readLivePositions();
    const errors = await ctx.readPositionErrors();
    const configured = listConfiguredDatabasesWithInvariants(ctx);
    const withinNodes = ctx.nodes.flatMap(({ node, protocol, components, databases }) => {
      const readings = components.flatMap(({ component, role }) => {
        const reading = live.get(`${node.name}/${component}`)?.reading;
        return reading === undefined ? [] : [{ component, role, reading }];
      });
      const unread =
        protocol.laws.length === 0
          ? []
          : [...openLiveDatabases(ctx, { node, databases }).keys()].filter((name) => !live.has(`${node.name}/${name}`));
      const unreadIds = unread.map((name) => `${node.name}/${name}`);
      // `--node` would also take back the databases that have survived.
      const missing = unreadIds.filter((id) => errors.get(id) instanceof NoSuchDatabase);
      const choice = missing.length < databases.size ? `--lost ${missing.join(' ')}` : `--node ${node.name}`;
      return [
        ...checkPositionInvariants({ name: node.name, protocol }, readings),
        ...unreadIds.map((id) => toUnreadFinding(id, choice, errors.get(id))),
      ].map((finding) => ({ ...finding, subject: node.name }));
    });
    return [
      ...withinNodes,
      ...checkAcrossNodes(configured, live, ctx.setNodes),
      ...(await checkLedgerForks(ctx, live)),
    ];
  },
};

async function checkLedgerForks(ctx: CheckContext, live: ReadonlyMap<string, LivePosition>): Promise<CheckFinding[]> {
  const protocols = ctx.setNodes.map(({ protocol }) => protocol);

  const findings: CheckFinding[] = [];
  for (const ledger of await loadHooksOfAll(ctx.ledgers, 'checks', protocols))
    findings.push(...((await ledger.checkForks?.(ctx, live)) ?? []));
  return findings;
}

/** `doctor` has the cause from its check of the databases, so this adds no exit code. `choice`: what to recover. */
function toUnreadFinding(id: string, choice: string, error: LedgerholdError | undefined): CheckFinding {
  if (!(error instanceof NoSuchDatabase)) {
    const why = error?.message ?? 'its ledger offset could not be read';
    return toUnreadDatabaseFinding(`${id} is not compared with its backup: ${why}`, error);
  }

  // No alarm, because a restore renames databases. The next backup fails, and raises one.
  const remedy = `If it is lost, run \`ledgerhold restore run ${choice}\`. Otherwise correct its address in the config.`;
  return {
    ...toWarnFinding('DATABASE_MISSING', `the database of ${id} does not exist`, remedy),
    cause: getCause(error),
  };
}

const FORK_REMEDY =
  'Check that the config has the databases that the node opens. If so, the node has forked, as after a restore in the ' +
  'wrong order: restore the newest backup from before.';
const PRUNED_REMEDY =
  'Reset the database that is behind, or onboard it again, or take it out of the config. Until then the order of new backups is unknown.';
/** After a migration the app's offsets start again, far below those of the participant's old database. */
const MIGRATED_REMEDY =
  'After a migration of the network the participant has a new database: write that one into the config, and change no ' +
  'database. If the config has it already, the app is too old for its participant: restore both from one backup.';

/** A member that reads from a faster sequencer is ahead of a slow one. Leaves out such a slow one. */
function omitSlowPeers(readings: readonly ComponentReading[]): ComponentReading[] {
  const listTimes = ({ reading }: ComponentReading) =>
    (getReadingIfKnown(reading)?.counters ?? []).filter(({ unit }) => unit === 'microseconds');
  const isPassed = (own: Counter, other: ComponentReading): boolean =>
    listTimes(other).some(({ scope, value }) => scope === own.scope && BigInt(value) > BigInt(own.value));

  return readings.filter((source) => {
    const peerIds = getReadingIfKnown(source.reading)?.peers ?? [];
    const peers = readings.filter(({ reading }) => peerIds.includes(getReadingIfKnown(reading)?.identity ?? ''));
    const members = readings.filter(({ role }) => role !== source.role);

    const isBehind = (others: readonly ComponentReading[]) =>
      listTimes(source).some((own) => others.some((other) => isPassed(own, other)));
    return !(isBehind(members) && isBehind(peers));
  });
}

/** Compares the positions of one node's databases. */
export function checkPositionInvariants(
  { name, protocol: { laws, sameIdentity } }: { readonly name: string; readonly protocol: Protocol },
  readings: readonly ComponentReading[],
): CheckFinding[] {
  const verdict = evaluateInvariants({ laws, sameIdentity, readings: omitSlowPeers(readings), allowsLead: true });
  // The next run fails for the same reason, so both raise one alarm.
  if (verdict.status === 'violated')
    return verdict.violations.map((text) => ({
      ...toFailFinding('NODE_FORKED', `${name}: ${text}`, FORK_REMEDY),
      alarm: 'ORDER_VIOLATED',
    }));
  // Unreadable positions have findings of their own.
  const pruned = describeReadersBehindPruning(verdict.comparisons, readings);
  if (pruned.length === 0) return verdict.comparisons.map((each) => toOkFinding(`${name}: ${formatComparison(each)}`));
  const hasMigrated = readings.some(({ reading }) => (getReadingIfKnown(reading)?.migration ?? 0) > 0);
  return pruned.map((text) =>
    toFailFinding('READER_BEHIND_PRUNING', `${name}: ${text}`, hasMigrated ? MIGRATED_REMEDY : PRUNED_REMEDY),
  );
}

function checkAcrossNodes(
  configured: readonly ConfiguredPart[],
  live: ReadonlyMap<string, LivePosition>,
  selected: readonly SetNode[],
): CheckFinding[] {
  const parts = configured.flatMap(({ id, node, role, reads }): Part[] => {
    const { at, reading } = live.get(id) ?? {};
    if (at === undefined || reading?.status !== 'known') return [];
    return [{ id, node, role, reads, states: [{ choice: { kind: 'stay' }, at: at.getTime(), reading }] }];
  });
  const links = buildReaderSourceLinks(parts, listInvariants(configured));
  return selected.flatMap(({ name }): CheckFinding[] => {
    const own = links.filter(({ lower, upper }) => parts[lower]?.node === name && parts[upper]?.node !== name);
    if (own.length === 0) return [];
    const conflict = describeConflictWithAllSources(parts, own, 0, () => true);
    if (conflict === undefined) return [toOkFinding(`${name} fits the nodes that it reads from`)];
    const remedy = `Stop ${name}. \`ledgerhold restore plan --lost ${name}\` finds a backup of it that fits.`;
    return [{ ...toFailFinding('READER_AHEAD_OF_SOURCE', conflict, remedy), subject: name }];
  });
}
