import { KEY_ARN } from '#core/aws/partitions.ts';
import { getAlgorithm, getKmsKey, type ServerSideEncryption } from '#core/storage/server-side-encryption.ts';
import type { S3Settings } from '#stores/s3/kind.ts';

type Settings = Pick<S3Settings, 'account' | 'region' | 'endpoint' | 'serverSideEncryption'>;

interface Location {
  readonly s3?: Settings | undefined;
}

interface Buckets {
  readonly aws?: Settings | undefined;
  readonly vault: Location;
  readonly secondVault?: Location | undefined;
}

interface Problem {
  readonly path: string[];
  readonly message: string;
}

/** Gives a deployment's buckets the setting under `aws`, so that the command line uploads as the deployed roles do. */
export function inheritEncryption<Config extends Buckets>(config: Config): Config {
  const { aws, vault, secondVault } = config;
  const setting = aws?.serverSideEncryption;
  if (setting === undefined) return config;

  const first = { ...config, vault: withDefault(vault, setting) };
  if (secondVault === undefined || secondVault.s3?.endpoint !== undefined) return first;

  // The second vault must not depend on a key of the first account.
  return { ...first, secondVault: withDefault(secondVault, getAlgorithm(setting)) };
}

function withDefault(location: Location, serverSideEncryption: ServerSideEncryption): Location {
  return location.s3 === undefined ? location : { ...location, s3: { serverSideEncryption, ...location.s3 } };
}

/** Finds the settings for which a deployment cannot grant the permissions. */
export function* findEncryptionProblems({ aws, vault, secondVault }: Buckets): Generator<Problem> {
  if (aws === undefined) return;

  if (aws.serverSideEncryption === undefined && vault.s3?.serverSideEncryption !== undefined) {
    const message = 'with `aws`, the deployed roles write to this bucket: write this as `aws.serverSideEncryption`';
    yield { path: ['vault', 's3', 'serverSideEncryption'], message };
  }

  // A stack without `env` does not know its Region.
  yield* checkKey(['aws'], aws, ':kms:', 'in the Region of the vault');

  const second = secondVault?.s3;
  if (second === undefined || second.endpoint !== undefined) return;
  const place = `:kms:${second.region}:${second.account}:`;
  yield* checkKey(['secondVault', 's3'], second, place, 'in the account and Region of the second vault');
}

function* checkKey(section: string[], settings: Settings, arnPart: string, where: string): Generator<Problem> {
  const key = getKmsKey(settings.serverSideEncryption);
  if (key === undefined || (KEY_ARN.test(key) && key.includes(arnPart))) return;

  const message = `write AES256, aws:kms, or the full ARN of a KMS key ${where}, and not of an alias`;
  yield { path: [...section, 'serverSideEncryption'], message };
}
