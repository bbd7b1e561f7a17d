import * as z from 'zod';
import type { CaptureSource } from '#core/aws/capture-sources.ts';
import type { LedgerOnAws } from '../../contracts/ledger.ts';
import type { Login } from '../../shared/login.ts';
import { captureUsers } from './capture.ts';
import type { CantonUsersNode } from './schema.ts';

/** The capture Lambda's settings: the Ledger API login config without its secret, which is passed separately. */
const Settings = z.strictObject({ login: z.record(z.string(), z.unknown()) });
const Secrets = z.strictObject({ secret: z.string() });

export const cantonUsersOnAws: LedgerOnAws = {
  name: 'canton-users',
  captures: {
    users: (_node, { at, settings, secrets }, ports) => {
      const { login } = Settings.parse(settings);
      const secret = { secretsManager: Secrets.parse(secrets).secret };
      const kind = login['method'] === 'private_key_jwt' ? 'privateKey' : 'clientSecret';
      // The cast is safe: the login was validated when the config was loaded.
      return captureUsers({ ledgerApi: at, auth: { ...login, [kind]: secret } as Login }, ports);
    },
  },
};

export function getUsersAwsCaptureSource(node: CantonUsersNode): CaptureSource {
  const { ledgerApi, auth, vpc } = node;
  const secret = getLoginSecretReference(auth)?.secretsManager;
  if (secret === undefined || explainUsersNotOnAws(node) !== undefined) {
    return { elsewhere: { kind: 'users', at: ledgerApi } };
  }
  const login = Object.fromEntries(
    Object.entries(auth ?? {}).filter(([name]) => !['clientSecret', 'privateKey'].includes(name)),
  );
  const parameters = { settings: { login }, secrets: { secret } };
  return { fetched: { protocol: 'canton-users', at: ledgerApi, ...parameters, ...(vpc && { private: true }) } };
}

/** Returns why a Lambda cannot capture the users, or undefined if it can. */
export function explainUsersNotOnAws({ ledgerApi, auth, vpc }: CantonUsersNode): string | undefined {
  if (getLoginSecretReference(auth)?.secretsManager?.startsWith('arn:') !== true) {
    return '`auth` must have a secret in AWS Secrets Manager, named by its ARN';
  }
  if (vpc === undefined && !ledgerApi.startsWith('https:')) {
    return '`ledgerApi` must begin with https, or the node must have a `vpc`';
  }
  return undefined;
}

function getLoginSecretReference(auth: Login | undefined) {
  if (auth === undefined || 'unsafe' in auth) return undefined;
  return 'privateKey' in auth ? auth.privateKey : auth.clientSecret;
}
