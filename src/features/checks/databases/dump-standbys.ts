import { getIntervalSeconds } from '#config/sets/every.ts';
import { type CheckFinding, toFailFinding, toOkFinding, toUnreadFinding, toWarnFinding } from '#core/checks/results.ts';
import { LedgerholdError, tryRead } from '#core/errors.ts';
import {
  listUnusedStandbys,
  STANDBY_WAIT_SECONDS,
  StandbyLagging,
  StandbyUnusable,
} from '#core/replication/dump-standby.ts';
import { listStandbyRisks } from '#core/replication/standby-settings.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { type Connection, formatHosts, parseConnection } from '#io/postgres/connection.ts';
import { assertPgDumpAcceptsCertificates, requireCompatiblePgDump } from '#io/postgres/dumps/tool.ts';
import { assertSnapshotImportable } from '#io/postgres/replication/standby-probes.ts';
import { queryStandbySettings } from '#io/postgres/replication/standby-settings.ts';
import { openStandbySession } from '#io/postgres/replication/standby-snapshot.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { DumpStandby } from '../../backup/capture/standby-dumps.ts';
import { findDumpStandby } from '../../backup/standbys.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { CheckContext } from '../check.ts';
import { checkRemoteTlsVerification } from './tls.ts';

/** A standby that keeps up needs milliseconds. */
const WAIT_SECONDS = 5;

/** Checks each `dumpFrom` as a dump would. `readable` are the components whose primary answers. */
export async function checkDumpStandbys(
  ctx: CheckContext,
  prepared: PreparedNode,
  readable: readonly string[],
): Promise<CheckFinding[]> {
  const findings: CheckFinding[] = [];

  for (const [component, source] of prepared.databases) {
    const standby = findDumpStandby(ctx, prepared, component);
    if (standby === undefined) continue;

    const check = () => checkStandby(ctx, prepared, component, parseConnection(source), standby);
    const found = readable.includes(component)
      ? await check().catch((error: unknown) => [toUnusableFinding(component, standby, error)])
      : [];

    const hasProblem = found.some(({ level }) => level !== 'ok');
    findings.push(...found, ...(hasProblem ? [] : await checkNewestDump(ctx, prepared, component)));
  }

  return findings;
}

async function checkStandby(
  ctx: CheckContext,
  { node }: PreparedNode,
  component: string,
  primary: Connection,
  standby: DumpStandby,
): Promise<CheckFinding[]> {
  if (standby.obstacle !== undefined) throw standby.obstacle;
  const options = { environment: ctx.childEnv, clock: ctx.clock, signal: ctx.signal, waitSeconds: WAIT_SECONDS };

  const session = await openStandbySession(primary, await standby.resolve(), options);
  await using _ = { [Symbol.asyncDispose]: session.close };
  await session.begin();
  const { connection, serverVersion, id: snapshotId } = await session.exportSnapshot();

  const tool = await requireCompatiblePgDump(connection, serverVersion, options);
  await assertPgDumpAcceptsCertificates(tool.connection, options);
  await assertSnapshotImportable({ connection: tool.connection, snapshotId, environment: ctx.childEnv });

  const name = `${component}: the standby ${formatHosts(connection)}`;
  const risks = listStandbyRisks(await queryStandbySettings(primary, connection, options), getIntervalSeconds(node));
  return [
    toOkFinding(`${name} is up to date, and dumps come from it`),
    ...risks.map(({ code, text, remedy }) => toWarnFinding(code, `${name} ${text}`, remedy)),
    ...checkRemoteTlsVerification(component, connection),
  ];
}

function toUnusableFinding(component: string, { isRequired }: DumpStandby, error: unknown): CheckFinding {
  if (!(error instanceof LedgerholdError)) throw error;
  const { message, remedy } = error;

  if (error instanceof StandbyLagging) {
    const consequence = isRequired ? 'fails' : 'comes from the primary';
    const wait = formatSeconds(STANDBY_WAIT_SECONDS);
    return toWarnFinding(
      'STANDBY_LAGGING',
      `${component}: ${message}. A dump waits for ${wait}, and then ${consequence}`,
      remedy,
    );
  }

  const why = error instanceof StandbyUnusable ? message : `the standby cannot be dumped: ${message}`;
  return isRequired
    ? {
        ...toFailFinding('STANDBY_UNUSABLE', `${component} cannot be backed up, because ${why}`, remedy),
        kind: 'external',
      }
    : toWarnFinding('STANDBY_UNUSABLE', `${component} is dumped from the primary, because ${why}`, remedy);
}

/** Only a real dump shows whether the standby cancels it, and whether a task in Fargate reaches the standby. */
async function checkNewestDump(ctx: CheckContext, { node }: PreparedNode, component: string): Promise<CheckFinding[]> {
  const read = await tryRead(() => findNewestManifest(ctx.vault, node.name));
  if (read.failure !== undefined) return [toUnreadFinding(`the newest backup of ${node.name}`, read.failure)];

  const facts = Object.entries(read.value?.facts ?? {}).filter(([name]) => name.startsWith(`${component}.`));

  return listUnusedStandbys(Object.fromEntries(facts)).map((text) =>
    toWarnFinding(
      'STANDBY_UNUSED',
      `in the newest backup, ${text}`,
      'If that is corrected, check again after the next backup.',
    ),
  );
}
