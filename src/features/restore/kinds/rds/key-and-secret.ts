import { defineError, readOrElse } from '#core/errors.ts';
import { isInAccountAndRegion } from '#core/restore/other-region.ts';
import { readMasterLogin, resolveLoginOrReason, selectLogin } from '#features/shared/databases/rds-database.ts';
import { findSetNode } from '../../deployment/node.ts';
import type { Planning } from './planning.ts';

/** A restore in RDS cannot use a key or a secret. */
export const NeedUnusable = defineError('NeedUnusable', 'refused');

/** Undefined if the database keeps the key of its backup. RDS needs that one in any case. */
export async function chooseKey(
  { target, notices }: Pick<Planning, 'target' | 'notices'>,
  own: string | undefined,
  wanted = own,
): Promise<string | undefined> {
  const { component, kind } = target.snapshot;
  if (wanted !== own && !/^arn:[\w-]+:kms:[\w-]+:\d{12}:key\//.test(wanted ?? ''))
    throw new NeedUnusable(
      `${wanted} is not the ARN of a KMS key`,
      'Give --use key=arn:aws:kms:REGION:ACCOUNT:key/ID.',
    );
  const inspect = (await import('#aws/open.ts')).openKeyInspector();
  for (const key of new Set([own ?? [], wanted ?? []].flat())) {
    const { fault, unseen = fault } = await inspect(key);
    if (/^(Disabled|Pending|Unavailable|NotFound)/.test(fault ?? ''))
      throw new NeedUnusable(
        `RDS cannot restore ${component} without the key ${key}: ${fault}`,
        `Enable it as docs/runbooks/key-endangered.md says, or choose another ${key === own ? 'backup with --set' : 'with --use key=ARN'}.`,
      );
    if (unseen !== undefined)
      notices.push({ code: 'KEY_NOT_CHECKED', message: `not checked: whether the key ${key} is enabled` });
  }
  if (wanted === own) return undefined;
  if (kind === 'instance' && target.log !== undefined)
    throw new NeedUnusable(
      `RDS cannot change the key of ${component} in a restore from its log`,
      'Restore a backup with --set, or keep the key.',
    );
  const copy = kind === 'instance' ? `, through the snapshot ${target.beside}, which you may delete afterwards` : '';
  notices.push({ code: 'KEY_CHANGE', message: `it gets the key ${wanted}${copy}` });
  return wanted;
}

/** The config's master secret, unless the backup is a copy and the secret is not in its account and Region. */
export function findOwnSecret({ target, config, location, use, notices }: Planning): string | undefined {
  const isHere = (arn = '') => isInAccountAndRegion(location, arn);
  const isCopy = !isHere(target.snapshot.sourceArn);
  if (!isCopy || isHere(config.masterSecret)) return config.masterSecret;

  if (use.secret === undefined)
    notices.push({
      code: 'PASSWORD_OF_BACKUP',
      message: 'its master password is that of the lost database: to set another, add --use secret=ARN',
    });
  return undefined;
}

/** A backup has the passwords of its time, and a secret may have been rotated or created again since. */
export async function chooseSecret(
  { ctx, target, location, use, notices }: Planning,
  own: string | undefined,
): Promise<string | undefined> {
  const chosen = use.secret;
  const secret = chosen ?? own ?? 'none';
  if (secret === 'none') {
    if (ctx.stack !== undefined)
      notices.push({ code: 'PASSWORD_OF_BACKUP', message: 'it has the passwords of the backup' });
    return undefined;
  }
  const { inspectSecret } = await import('#aws/secrets/secret-states.ts');
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- reading the secret then shows its fault, which the plan notes
  const answer = await readOrElse(
    () => inspectSecret(secret, location.region),
    () => undefined,
  );
  const fault = answer?.fault ?? (await readMasterLogin(ctx, secret));
  // Whoever only plans may not read the stack's secret.
  if (typeof fault === 'string' && (answer?.fault ?? chosen) !== undefined)
    throw new NeedUnusable(
      `${target.snapshot.component} cannot get its password from ${secret}: ${fault}`,
      'Restore that secret, name another with --use secret=ARN, or keep the password of the backup with --use secret=none.',
    );
  notices.push({
    code: 'PASSWORD_FROM_SECRET',
    message: `its master user gets the password in ${secret}${typeof fault === 'string' ? `, but ${fault}` : ''}`,
  });
  return secret;
}

/** Adds a note if the login for the database's positions will not work with the chosen secret. */
export async function checkPositionsLogin(
  { ctx, plan, config, notices }: Planning,
  secret: string | undefined,
): Promise<void> {
  const login = selectLogin(config, { secret });
  const hasProbe = findSetNode(ctx, plan.network, plan.node)?.probe !== undefined;
  if (hasProbe) {
    if (login !== config.positions)
      notices.push({
        code: 'POSITIONS_NOT_CHECKED',
        message: 'the probe does not have that secret, so only a machine in the VPC can check its positions',
      });
    return;
  }

  const isInSecretsManager = typeof login?.url === 'object' && login.url.secretsManager !== undefined;
  if (!isInSecretsManager) return;

  const reason = await resolveLoginOrReason(ctx, login);
  if (typeof reason === 'string')
    notices.push({ code: 'POSITIONS_NOT_CHECKED', message: `its positions will not be checked: ${reason}` });
}
