import { tryRead } from '#core/errors.ts';
import { cannotTell, DONE, type StepCheck } from '#core/restore/steps.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { isServerFullError } from '#io/postgres/failures.ts';
import { quoteIdentifier } from '#io/postgres/quote.ts';
import { type CollationMismatch, queryCollationMismatches } from '#io/postgres/servers/collations.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import type { RunCondition, RunState } from '../../contracts/recovery.ts';
import type { RecoveredNode } from '../../deployment/node.ts';

/**
 * A physical backup brings its indexes along, sorted by the old system's library. Where this system's sorts otherwise,
 * queries miss rows and unique keys admit duplicates. `ids`: the restored databases, as NODE/COMPONENT.
 */
export function listCollationConditions(nodes: readonly RecoveredNode[], ids: readonly string[]): RunCondition[] {
  return nodes.flatMap(({ name, prepared }) =>
    [...(prepared?.databases ?? [])]
      .filter(([component]) => ids.includes(`${name}/${component}`))
      .map(([component, source]) => requireSameCollations(name, component, source)),
  );
}

export function requireSameCollations(node: string, component: string, source: PostgresSource): RunCondition {
  // The system stays the same while the run lasts, so later steps need no further connection.
  let passed: StepCheck | undefined;

  return {
    id: `collations-${node}-${component}`,
    title: `the indexes of ${node}/${component} fit the collations of this system`,
    remedy: 'Rebuild the indexes, or restore onto the operating system release that the backup is from.',
    read: async (run) => {
      const check = passed ?? (await checkCollations(run, `${node}/${component}`, source));
      if (check.state === 'done') passed = check;
      return check;
    },
  };
}

/** A mismatch is `unknown`, because most new versions change no order. So a person may let the run continue. */
async function checkCollations({ ctx }: RunState, id: string, source: PostgresSource): Promise<StepCheck> {
  const connection = parseConnection(source);
  const read = await tryRead(async () => {
    await using session = await openSession(connection, { environment: ctx.childEnv });
    return await queryCollationMismatches(session);
  });

  if (read.failure !== undefined) {
    // A full server may have room at the next look.
    if (isServerFullError(read.failure)) throw read.failure;
    ctx.report({
      type: 'warning',
      message: `the collation versions of ${id} were not compared: ${read.failure.message}`,
    });
    return { ...DONE, isUnchecked: true };
  }
  return read.value.length === 0 ? DONE : cannotTell(describeMismatches(connection.database, read.value));
}

function describeMismatches(database: string, mismatches: readonly CollationMismatch[]): string {
  const versions = mismatches.map(
    ({ name, recorded, actual }) => `${name} was ${recorded ?? 'unversioned'}, and is ${actual ?? 'unversioned'} here`,
  );
  const statements = [
    `REINDEX DATABASE ${quoteIdentifier(database)}`,
    ...mismatches.flatMap(({ refresh }) => refresh ?? []),
  ];
  const needsConfirmation = mismatches.some(({ refresh }) => refresh === undefined);

  return (
    `the collation versions differ (${versions.join('; ')}), so queries may miss rows. ` +
    `Before the node starts, run these one by one in that database, as a superuser: ${statements.join('; ')};` +
    (needsConfirmation ? ' Then confirm this step, because PostgreSQL cannot record this change.' : '')
  );
}
