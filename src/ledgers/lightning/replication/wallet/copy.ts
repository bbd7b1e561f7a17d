import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { countNeededStandbys, detectReplicationMode, type Primary } from '#core/replication/posture.ts';
import type { LedgerCopy } from '#core/sets/ledger-copies.ts';
import type { Environment } from '#features/shared/context.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import type { Connection } from '#io/postgres/connection.ts';
import { queryPrimaryReplicationStatus } from '#io/postgres/replication/primary.ts';
import type { Session } from '#io/postgres/sessions/session-port.ts';
import { isThisMachine } from '#io/system/local-host.ts';
import { HIDDEN, readOptions, toChannelsCopy } from '#protocols/lightning/options.ts';
import { createLightningRpc } from '#protocols/lightning/rpc.ts';
import { parseWallet, type Wallet } from './address.ts';
import { readPostgresState, readSqliteState, withWalletSession } from './read.ts';
import { formatChannelStates, WITNESS_NOTE } from './witness.ts';

const TIMEOUT_SECONDS = 6;

/** Undefined if its address is hidden. */
async function readRunningWallet(folder: string, signal: AbortSignal): Promise<Wallet | undefined> {
  const options = await readOptions(createLightningRpc({ folder }, signal), folder);
  const address = options.find(({ name }) => name === 'wallet')?.value;
  return address === HIDDEN ? undefined : parseWallet(address, folder);
}

/** The notes for a backup about the state of each channel. Empty if the database cannot be read. */
export async function readWitnessNotes(
  folder: string,
  environment: Environment,
  signal: AbortSignal,
): Promise<Record<string, string>> {
  const wallet = await readOrElse(
    () => readRunningWallet(folder, signal),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a restore compares with the newest backup that has these notes
    () => undefined,
  );
  const state =
    wallet?.kind === 'postgres' ? await readPostgresState(wallet, environment) : wallet && readSqliteState(wallet.main);
  return state?.kind === 'read' ? { [WITNESS_NOTE]: formatChannelStates(state.channels) } : {};
}

/** Whether the commits of the running node's wallet wait for a standby on another machine. Undefined for SQLite. */
export async function readStandbyCopy(
  folder: string,
  environment: Environment,
  signal: AbortSignal,
): Promise<LedgerCopy | undefined> {
  try {
    const wallet = await readRunningWallet(folder, signal);
    if (wallet?.kind !== 'postgres') return undefined;

    const found = await withTimeLimit(TIMEOUT_SECONDS, signal, () =>
      withWalletSession(wallet, environment, queryStandbys),
    );
    return judgeStandbys({ ...found, commit: wallet.commit ?? found.commit });
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return { ...toCopy('unconfirmed', `whose standby is not checked: ${error.message}`), isUnchecked: true };
  }
}

export interface WalletServer extends Primary {
  readonly isOnNodeMachine: boolean;
  /** How many of the standbys that commits wait for are on the server's own machine. */
  readonly localStandbys: number;
}

async function queryStandbys(session: Session, connection: Connection): Promise<WalletServer> {
  const primary = await queryPrimaryReplicationStatus(session, connection);
  const [[server] = []] = await session.queryRows('SELECT host(inet_server_addr())');
  const clients = await session.queryRows(
    `SELECT host(client_addr) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')`,
  );
  // A Unix socket has no address. A proxy on this machine has a local one, but the server behind it does not.
  const isHere = (host: string | null | undefined) => !host || host.startsWith('/') || isThisMachine(host);
  const isOnNodeMachine = isHere(connection.host) && isHere(server);
  const local = clients.filter(
    ([host]) => !host || host === server || (isOnNodeMachine ? isThisMachine(host) : isThisMachine(host, [])),
  );
  return { ...primary, isOnNodeMachine, localStandbys: local.length };
}

const toCopy = (state: LedgerCopy['state'], text: string): LedgerCopy => ({
  ...toChannelsCopy(state, `its database is on PostgreSQL, ${text}`),
  cause: 'postgres',
  isExternal: true,
});

export function judgeStandbys(server: WalletServer): LedgerCopy {
  const { names, commit, isOnNodeMachine, localStandbys } = server;
  const { mode, why, isStuck } = detectReplicationMode(server);
  const needed = countNeededStandbys(server);
  if (mode === 'synchronous' && localStandbys < needed)
    return { ...toCopy('elsewhere', `whose commits wait for a standby on another machine (${why})`), isInStep: true };
  if (mode === 'unknown' && needed > 0) {
    const text = `whose commits wait for ${names}, but that standby’s machine is not checked: the wallet’s role lacks pg_monitor`;
    return { ...toCopy('unconfirmed', text), isUnchecked: true };
  }
  if (isStuck === true)
    return { ...toCopy('unconfirmed', `where every commit hangs: ${why}`), alarm: 'REPLICATION_UNSAFE' };
  const setting = names === '' ? 'synchronous_standby_names is empty' : `synchronous_commit is ${commit} for its login`;
  const text = `whose commits wait for no standby on another machine: ${needed > 0 ? 'the standby shares the server’s machine' : setting}`;
  if (isOnNodeMachine) return toCopy('missing', `on the same machine, ${text}`);
  // A managed server may replicate its disk, as RDS Multi-AZ does. One that names a synchronous standby does not.
  return { ...toCopy('unconfirmed', text), ...(names !== '' && { alarm: 'REPLICATION_UNSAFE' }) };
}
