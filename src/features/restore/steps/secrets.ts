import { readSecret } from '#config/secrets.ts';
import { listSecretsToRead } from '#config/sets/needed-secrets.ts';
import { type LedgerholdError, readEach } from '#core/errors.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import { cannotTell } from '#core/restore/steps.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { readCurrentLogin } from '#io/postgres/login.ts';
import { openSigner } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { isReadOnly } from '../../shared/vaults.ts';
import { type Inspection, PERMISSIONS_CHECK, type Recovery, type RunState } from '../contracts/recovery.ts';
import type { RecoveredNode } from '../deployment/node.ts';
import { isWaived } from '../shared/confirmations.ts';

type Read = () => Promise<unknown>;

const listFailures = async (reads: readonly Read[]): Promise<LedgerholdError[]> =>
  (await readEach(reads, (read) => read())).failures;

const NOTHING: Inspection = { summary: [], checks: [] };

/** Reads, as this user, the passwords that only the steps after the stop would read. Rejects with the error of one. */
export async function inspectSecrets(run: RunState, nodes: readonly RecoveredNode[]): Promise<Inspection> {
  if (isWaived(run, PERMISSIONS_CHECK)) return NOTHING;

  const [needed] = await listFailures(nodes.flatMap((node) => listRestoreReads(run.ctx, node)));
  if (needed === undefined) return NOTHING;

  const remedy = `${needed.remedy} The recovery needs that password after the stop. To continue without this check, add --done ${PERMISSIONS_CHECK}.`;
  throw Object.assign(needed, { remedy });
}

/** The same for the backups that end a recovery of any ledger. What only these need holds up no recovery. */
export function addBackupSecretsInspection(recovery: Recovery): Recovery {
  const names = recovery.nodes.filter((name) => recovery.steps.some(({ id }) => id === `backup-${name}`));
  if (names.length === 0) return recovery;
  return { ...recovery, inspections: [...(recovery.inspections ?? []), (run) => inspectBackupSecrets(run, names)] };
}

async function inspectBackupSecrets(run: RunState, names: readonly string[]): Promise<Inspection> {
  const forBackup = isWaived(run, PERMISSIONS_CHECK) ? [] : await listFailures(listBackupReads(run.ctx, names));
  if (forBackup.length === 0) return NOTHING;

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
function listBackupReads(ctx: Context, names: readonly string[]): Read[] {
  if (ctx.config.aws !== undefined || isReadOnly(ctx.config.vault)) return [];

  // The logins of the databases and of a chain's nodes are read with the plan.
  const nodes = ctx.config.nodes.filter(({ name }) => names.includes(name));
  const settings = nodes.map((node) => ({ ...node, components: undefined, chain: undefined }));
  const secrets = listSecretsToRead({ nodes }, settings).map(({ secret }) => secret);
  return [() => openSigner(ctx), ...secrets.map((secret) => () => readSecret(secret, ctx.secrets))];
}
