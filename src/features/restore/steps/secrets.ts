import { findSecretReferences, readSecret } from '#config/secrets.ts';
import { type LedgerholdError, readEach } from '#core/errors.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import { cannotTell } from '#core/restore/steps.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { readCurrentLogin } from '#io/postgres/login.ts';
import { openSigner } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { isReadOnly } from '../../shared/vaults.ts';
import { type Inspection, PERMISSIONS_CHECK, type RunState } from '../contracts/recovery.ts';
import type { RecoveredNode } from '../deployment/node.ts';
import { isWaived } from '../shared/confirmations.ts';

type Read = () => Promise<unknown>;

const listFailures = async (reads: readonly Read[]): Promise<LedgerholdError[]> =>
  (await readEach(reads, (read) => read())).failures;

/**
 * Reads, as this user, the secrets that only the steps after the stop would read. Rejects with the error of one without
 * which the node would not come back. One that only the closing backup needs holds up no recovery.
 */
export async function inspectSecrets(run: RunState, nodes: readonly RecoveredNode[]): Promise<Inspection> {
  const { ctx } = run;
  if (isWaived(run, PERMISSIONS_CHECK)) return { summary: [], checks: [] };

  const [[needed], forBackup] = await Promise.all([
    listFailures(nodes.flatMap((node) => listRestoreReads(ctx, node))),
    listFailures(listBackupReads(ctx, nodes)),
  ]);
  if (needed !== undefined) {
    const remedy = `${needed.remedy} The recovery needs that password after the stop. To continue without this check, add --done ${PERMISSIONS_CHECK}.`;
    throw Object.assign(needed, { remedy });
  }
  if (forBackup.length === 0) return { summary: [], checks: [] };

  const detail = [...new Set(forBackup.map(({ message, remedy }) => `${message}. ${remedy}`))].join(' ');
  const line = `Secrets: the recovery can start the node, but may fail to back it up, because ${detail}`;
  const check = { id: PERMISSIONS_CHECK, title: 'Read the secrets of the closing backup', ...cannotTell(detail) };
  return { summary: [line], unchecked: [line], checks: [check] };
}

/** The passwords that a command or IAM gives, and those that restored databases in RDS get. */
function listRestoreReads(ctx: Context, { parts, prepared, sets }: RecoveredNode): Read[] {
  const sources = parts.flatMap(({ component }) => prepared?.databases.get(component) ?? []);
  const masterSecrets = sets.flatMap(({ plan }) => listRdsTargets(plan)).flatMap(([, { secret }]) => secret ?? []);
  return [
    ...sources.map((source) => () => readCurrentLogin(parseConnection(source))),
    ...[...new Set(masterSecrets)].map((secret) => () => ctx.secrets.secretsManager(secret)),
  ];
}

/** On AWS, the closing backup has its own roles. */
function listBackupReads(ctx: Context, nodes: readonly RecoveredNode[]): Read[] {
  if (ctx.config.aws !== undefined || isReadOnly(ctx.config.vault)) return [];

  // The logins of the databases are read with the plan, and a chain has its own recovery.
  const settings = nodes.map(({ config }) => ({ ...config, components: undefined, chain: undefined }));
  const secrets = [...findSecretReferences(settings)].map(({ secret }) => secret);
  return [() => openSigner(ctx), ...secrets.map((secret) => () => readSecret(secret, ctx.secrets))];
}
