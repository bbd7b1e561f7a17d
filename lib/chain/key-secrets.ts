import { Token } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { KEY_SECRETS } from '#core/chain/key-secrets.ts';
import { createAgeEncryption } from '#io/crypto/age.ts';
import type { SealSettings } from '#lambdas/seal-chain/contract.ts';
import { allowReadingSecrets } from '../permissions/grants.ts';
import type { Storage } from '../storage/storage.ts';
import { type ChainAccess, ChainTooWide, MAX_CHAINS_BYTES } from './access.ts';

/** What a step needs to store validators' keys. Without secrets, that is nothing. */
export interface KeySecretAccess {
  readonly settings: SealSettings;
  readonly environment: Readonly<Record<string, string>>;
  readonly grant: (role: Role) => void;
}

/** As long as the ARN of a secret with a generated name is likely to be. */
const ARN_BYTES = 140;

const RECORDS = ['ledgers/ethereum/node-files/*', 'ledgers/ethereum/node-file-access/*'];

/** Throws `InvalidRecipient` or `ChainTooWide`. */
export function buildKeySecretAccess(storage: Storage, access: ChainAccess, given: SealSettings): KeySecretAccess {
  const { keySecrets = [], recipients = [] } = given;
  if (keySecrets.length === 0) return { settings: given, environment: {}, grant: () => {} };

  // An invalid recipient would keep every key out of the backups.
  createAgeEncryption(recipients);

  const tokens = keySecrets.filter((arn) => Token.isUnresolved(arn));
  const room = Math.floor(
    (MAX_CHAINS_BYTES - Buffer.byteLength(JSON.stringify(access.environment.CHAINS))) / ARN_BYTES,
  );
  if (tokens.length > Math.max(0, room)) {
    throw new ChainTooWide(
      `the ARNs of ${tokens.length} \`keySecrets\` are tokens, and a Lambda's environment has room for ${Math.max(0, room)}`,
      'Import the others with `Secret.fromSecretCompleteArn` and a fixed ARN, which takes no room there.',
    );
  }

  return {
    settings: { ...given, keySecrets: keySecrets.filter((arn) => !tokens.includes(arn)) },
    environment: tokens.length === 0 ? {} : { [KEY_SECRETS]: tokens.join(' ') },
    grant: (role) => {
      storage.grant(role, { read: RECORDS, writeOnce: RECORDS });
      const because = 'It stores the validators’ keys, encrypted for the recipients.';
      allowReadingSecrets(role, keySecrets.flatMap(listArnPatterns), because);
    },
  };
}

/** Secrets Manager accepts an ARN without the six random characters at its end, but IAM matches only the full one. */
function listArnPatterns(arn: string): string[] {
  if (Token.isUnresolved(arn)) return [arn];

  const suffix = /-([a-zA-Z0-9]{6})$/.exec(arn)?.[1];
  if (suffix === undefined) return [`${arn}-??????`];

  // A name may end like that too, as `bank-signer` does. Nearly every random suffix has a capital after its first letter.
  return /.[A-Z]/.test(suffix) ? [arn] : [arn, `${arn}-??????`];
}
