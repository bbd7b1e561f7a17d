import type { CliContext, CommandResult } from '../../cli/command.ts';
import { usersText } from '../../cli/render/restore/users.ts';
import { formatSetId } from '../../core/names.ts';
import { createLedgerApi } from '../../protocols/canton-users/ledger-api.ts';
import { type RestoreUsersResult, restoreMissingUsers } from '../../protocols/canton-users/restore-users.ts';
import { getProtocol } from '../../protocols/registry.ts';
import { findSet } from '../../vault/manifests.ts';
import { type VerifySetOptions, verifySingleSet } from '../../vault/verify/verified-set.ts';
import { type LoadedConfig, loadConfig } from '../shared/config.ts';
import { createNodePorts } from '../shared/ledger-ports.ts';
import { publicKeysMeant, type TrustFlags } from '../shared/trust.ts';
import { vaultMeant } from '../shared/vaults.ts';
import { newestUsable, refuseMixed } from './plan/choose-set.ts';
import { beforeRestore } from './plan/users/captures.ts';
import { usersIn, usersNode } from './plan/users/read.ts';

export interface UsersFlags extends TrustFlags {
  readonly dryRun?: boolean;
  readonly caughtUp?: boolean;
  readonly node?: string;
  readonly set?: string;
  readonly identity?: string;
}

/** Creates the users, rights, identity providers and parties that a restored participant lacks. */
export async function restoreUsers(shell: CliContext, flags: UsersFlags): Promise<CommandResult> {
  refuseMixed(flags.node, flags.set);
  const loaded = await loadConfig(shell);
  const node = usersNode(loaded, flags.node);
  const vault = await vaultMeant(shell, flags);
  const publicKeys = await publicKeysMeant(shell, flags);
  const options = { vault, publicKeys, protocolNamed: getProtocol, signal: shell.signal };
  const meant =
    flags.set === undefined
      ? await captureMeant(shell, loaded, node.name, options)
      : (await findSet(vault, flags.set, node.name)).manifest.value;
  const set = await verifySingleSet(meant.node, meant.seq, options);
  const users = await usersIn(shell, set, options, flags.identity);
  const now = () => shell.clock.now();
  const api = createLedgerApi(node, createNodePorts(loaded, now, shell.signal));
  const dryRun = flags.dryRun === true;
  const result = await restoreMissingUsers(api, users, { dryRun, caughtUp: flags.caughtUp === true, now });
  const told = { ...result, set: set.report.set, capturedAt: users.at, ledgerApi: node.ledgerApi, dryRun };
  return { ...endOf(result, dryRun), data: told, text: usersText(told, now()) };
}

/** The newest capture, but none that shows the participant as the restore has left it. */
async function captureMeant(
  shell: CliContext,
  { config }: LoadedConfig,
  node: string,
  options: VerifySetOptions,
): Promise<{ readonly node: string; readonly seq: number }> {
  const now = shell.clock.now();
  const before = await beforeRestore(options.vault, config, node, now.toISOString());
  if (before !== undefined) {
    const ids = `${formatSetId(node, before.capture.seq)} is the last capture before the participant was restored`;
    shell.note(`${ids}, at ${before.restoredAt}. To take a later one, name it with --set.`);
  }
  return newestUsable(node, now, { ...options, upTo: before?.capture.seq });
}

function endOf({ failed }: RestoreUsersResult, dryRun: boolean): Pick<CommandResult, 'exit' | 'code'> {
  if (dryRun) return { exit: 0, code: 'PREVIEWED' };
  return failed.length === 0 ? { exit: 0, code: 'USERS_RESTORED' } : { exit: 4, code: 'USERS_MISSING' };
}
