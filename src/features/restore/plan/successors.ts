import type { CliContext } from '../../../cli/command.ts';
import type { ComponentConfig } from '../../../config/nodes.ts';
import { omitSecretVariables } from '../../../config/secrets.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import type { Gone, StandbyState, Successor } from '../../../core/replication/failover.ts';
import type { Statement } from '../../../core/restore/takeover.ts';
import { describeSource, type PostgresSource, parseConnection } from '../../../io/postgres/connection.ts';
import { readStandby } from '../../../io/postgres/replication/standby.ts';
import { getProtocol } from '../../../protocols/registry.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { prepareNode, resolvePostgresSource } from '../../shared/nodes.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { lookAtOld, OldServerActive } from './old-server.ts';
import { type ConfiguredPart, readingNow, withSnapshot } from './parts.ts';
import { reachInRds } from './rds.ts';

/** A database that moves to its standby. */
export interface Moved extends Successor {
  readonly standby: StandbyState;
  readonly source: PostgresSource;
  /** Who promotes it. */
  readonly superuser: string;
  /** Addresses for people. */
  readonly from: string;
  readonly to: string;
  readonly gone: Gone;
}

export const configOf = ({ config, component }: ConfiguredPart): ComponentConfig | undefined =>
  new Map(Object.entries(config.components)).get(component);

export const hasStandby = (part: ConfiguredPart): boolean => configOf(part)?.replication?.standby !== undefined;

/** Reads the standbys, after all old servers are proven to be gone. Rejects with `OldServerActive`. */
export async function readMoved(
  shell: CliContext,
  loaded: LoadedConfig,
  lost: readonly ConfiguredPart[],
  statement: Statement | undefined,
): Promise<Moved[]> {
  const options = { environment: omitSecretVariables(shell.env, loaded.config) };
  const seen = await Promise.all(
    lost.map(async (part) => {
      const { old, source } = await addressesOf(loaded, part);
      return { part, old, source, found: await lookAtOld(old, statement, options) };
    }),
  );
  const active = seen.flatMap(({ found }) => ('why' in found ? [found.why] : []));
  if (active.length > 0) throw new OldServerActive(active);
  const moved: Moved[] = [];
  for (const { part, old, source, found } of seen) {
    if ('why' in found) continue;
    const { id, node, role, reads, config } = part;
    const ledger = { node: config, protocol: getProtocol(config.protocol) };
    const { state, said } = await readStandby(source, found.idle?.end, options, (ask) => readingNow(part, ledger, ask));
    const from = describeSource(old);
    const to = describeSource(source);
    const mistaken = found.idle && mistakenFor(found.idle.server, state.server);
    if (mistaken !== undefined) {
      throw new UsageError(`the standby of ${id}, ${to}, is ${mistaken} ${from}`, 'Correct `replication.standby`.');
    }
    if (state.isReceiving && found.gone.kind !== 'idle') {
      throw new OldServerActive([
        `${to} still receives from ${from}, or has not noticed its end, which takes a minute`,
      ]);
    }
    const at = shell.clock.now().getTime();
    const superuser = (await readSuperuser(loaded, part, source)) ?? state.superuser ?? 'postgres';
    moved.push({
      id,
      node,
      role,
      reads,
      at,
      reading: said,
      standby: state,
      source,
      superuser,
      from,
      to,
      gone: found.gone,
    });
  }
  return moved;
}

/** The superuser in the config. A standby has the same roles as its primary. */
async function readSuperuser(
  loaded: LoadedConfig,
  part: ConfiguredPart,
  standby: PostgresSource,
): Promise<string | undefined> {
  const url = configOf(part)?.postgres?.superuser;
  return url === undefined
    ? undefined
    : parseConnection(await resolvePostgresSource(loaded, { url }, parseConnection(standby).database)).user;
}

/** What a server is that is no standby of the old one. Undefined if it is a standby, or was one. */
function mistakenFor(old: string, standby: string): string | undefined {
  if (old === standby) return 'the old server itself:';
  return old.split(' ')[0] === standby.split(' ')[0] ? undefined : 'no copy of the old server';
}

async function addressesOf(
  loaded: LoadedConfig,
  part: ConfiguredPart,
): Promise<{ readonly old: PostgresSource; readonly source: PostgresSource }> {
  const { postgres, replication: { standby } = {} } = configOf(part) ?? {};
  if (standby === undefined || postgres === undefined) {
    throw new UsageError(
      `the config has no standby for ${part.id}`,
      'Write its address into the component: replication: { standby: { url: … } }. RDS and Aurora fail over by themselves.',
    );
  }
  const source = await resolvePostgresSource(loaded, standby);
  // The deployment of a lost node does not answer, but a standby has the same databases.
  return { source, old: await resolvePostgresSource(loaded, postgres, parseConnection(source).database) };
}

/** A component that is not lost, with its position now. */
export interface Survivor extends Successor {
  /** What makes its position readable. */
  readonly remedy?: string;
}

export async function readSurvivor(shell: CliContext, loaded: LoadedConfig, part: ConfiguredPart): Promise<Survivor> {
  const { id, node, role, reads, config, component } = part;
  const known = { id, node, role, reads, at: shell.clock.now().getTime() };
  const unread = (reason: string, remedy: string): Survivor => ({
    ...known,
    reading: { status: 'unknown', reason },
    remedy,
  });
  try {
    const prepared = await prepareNode(loaded, config);
    const own = prepared.databases.get(component);
    if (own === undefined && configOf(part)?.positions === undefined) {
      return unread('it is in RDS, and the config does not say how to read it', POSITIONS_MISSING);
    }
    const reached = own === undefined ? await reachInRds(loaded, part, undefined) : { source: own };
    if (typeof reached === 'string') return unread(reached, 'Run this again when RDS shows it as available.');
    const environment = omitSecretVariables(shell.env, loaded.config);
    const reading = await withSnapshot(reached.source, environment, (ask) => readingNow(part, prepared, ask));
    return { ...known, reading };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return unread(error.message, error.remedy);
  }
}

const POSITIONS_MISSING =
  'Write positions: { url: { env: NAME } } into this component, with a user who may read its tables, and run this again.';
