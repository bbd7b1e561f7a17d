import type { RetainedSecrets } from '#aws/account/retained.ts';
import type { Config, Retained } from '#config/schema.ts';
import {
  type CheckFinding,
  catchErrorAsFinding,
  toFailFinding,
  toOkFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import type { Vault } from '#core/vault.ts';
import { findNewerFormatMarkers, readVaultFormat } from '#vault/logs/format.ts';
import { readMembers } from '#vault/members/members.ts';
import { openVault } from '../../shared/vaults.ts';
import type { DeployCheck } from './check.ts';

interface RetainedQuery {
  readonly network: string;
  readonly region: string;
  readonly vault: NonNullable<Config['vault']['s3']>;
  /** The full ARN of the KMS key that signs. `backups` is the full ARN of the KMS key that encrypts backups. */
  readonly signing: string;
  readonly backups: string | undefined;
}

/** Queries of the AWS account and its buckets. All reject with `RetainedUnusable` if a key or secret cannot be used. */
export interface RetainedPorts {
  readonly open: (s3: NonNullable<Config['vault']['s3']>) => Promise<Vault>;
  readonly isDeployed: (network: string, region: string) => Promise<boolean>;
  /** Finds the retained secrets, and also checks that the vault's keys can be used. */
  readonly discoverResources: (query: RetainedQuery) => Promise<Pick<RetainedSecrets, 'secrets'>>;
  readonly findSecrets: (network: string, region: string) => Promise<Pick<RetainedSecrets, 'secrets'>>;
}

/** Checks that the config adopts the resources retained from an earlier deployment, and that they can be used. */
export const createRetainedResourcesCheck = (ports: RetainedPorts): DeployCheck => ({
  id: 'left',
  title: 'earlier deployment',
  run: async ({ config }) => {
    const { network, aws } = config;
    if (aws === undefined) return [];
    // While the network's stacks exist they own the resources, and the next deployment only updates them.
    if (await ports.isDeployed(network, aws.region))
      return [toOkFinding(`${network} is deployed already. \`ledgerhold doctor\` checks it`)];
    return aws.retained === undefined
      ? checkForUnadoptedEarlierVault(config, aws, ports)
      : checkAdoptedResources(config, aws, aws.retained, ports);
  },
});

export const retainedCheck = createRetainedResourcesCheck({
  open: (s3) => openVault({ s3 }, { path: String }),
  isDeployed: async (network, region) => {
    const { isVaultStackDeployed, createKmsSecretsSfnClients } = await import('#aws/account/retained.ts');
    return isVaultStackDeployed(createKmsSecretsSfnClients(region), network);
  },
  discoverResources: async ({ vault, region, ...known }) => {
    const { discoverRetainedResources, createKmsSecretsSfnClients } = await import('#aws/account/retained.ts');
    return discoverRetainedResources(createKmsSecretsSfnClients(region), vault, known);
  },
  findSecrets: async (network, region) => {
    const { findRetainedSecrets, createKmsSecretsSfnClients } = await import('#aws/account/retained.ts');
    return findRetainedSecrets(createKmsSecretsSfnClients(region), network);
  },
});

type Aws = NonNullable<Config['aws']>;

/** Checks that the resources named in `aws.retained` can be used, and that none is missing from the list. */
async function checkAdoptedResources(config: Config, aws: Aws, retained: Retained, ports: RetainedPorts) {
  const { region, account } = aws;
  const { network } = config;
  const { bucket, keys, secrets } = retained;
  const { signing, backups } = keys;
  if (bucket === undefined || signing === undefined) {
    const secretFindings = await catchErrorAsFinding(async () =>
      checkFoundSecretsAreListed(secrets, await ports.findSecrets(network, region)),
    );
    return [...secretFindings, ...(await catchErrorAsFinding(() => checkForUnadoptedEarlierVault(config, aws, ports)))];
  }
  const vault = { bucket, prefix: network, region, account };
  const vaultFindings = await catchErrorAsFinding(() => checkRetainedVault(vault, config, ports.open));
  const query = { network, region, vault, signing, backups };
  return [
    ...vaultFindings,
    ...(await catchErrorAsFinding(async () =>
      checkFoundSecretsAreListed(secrets, await ports.discoverResources(query)),
    )),
  ];
}

/** Fails if the config's vault is from an earlier deployment, but not in `aws.retained`: a stack would create another. */
async function checkForUnadoptedEarlierVault(
  { network, vault, signing, encryption }: Config,
  { region }: Aws,
  ports: RetainedPorts,
) {
  const { s3 } = vault;
  if (s3 === undefined || signing.kms === undefined || encryption === 'none') return [];
  if ((await readVaultFormat(await ports.open(s3)))?.network !== network) return [];
  return catchErrorAsFinding(async () => {
    await ports.discoverResources({ network, region, vault: s3, signing: signing.kms, backups: encryption.kms });
    return [toUnadoptedFinding(s3.bucket)];
  });
}

const toUnadoptedFinding = (bucket: string): CheckFinding =>
  toFailFinding(
    'EARLIER_VAULT_EXISTS',
    `the vault ${bucket} of an earlier deployment exists, and a new stack would create another one`,
    'Run `ledgerhold init --retained`, to keep its histories and members.',
  );

const INIT_AGAIN_REMEDY = 'Run `ledgerhold init --retained` again.';

function checkFoundSecretsAreListed(
  listedArns: readonly string[],
  found: Pick<RetainedSecrets, 'secrets'>,
): CheckFinding[] {
  const missed = found.secrets.filter((arn) => !listedArns.includes(arn));
  if (missed.length === 0) return [toOkFinding('the keys and secrets of the earlier deployment can be used')];
  return [
    toFailFinding(
      'RETAINED_INCOMPLETE',
      `\`aws.retained\` lacks ${missed.join(', ')}, whose name a new stack cannot use`,
      INIT_AGAIN_REMEDY,
    ),
  ];
}

/** Checks that this network, with this version of Ledgerhold, can continue to use the retained vault. */
async function checkRetainedVault(
  location: NonNullable<Config['vault']['s3']>,
  config: Config,
  openBucket: RetainedPorts['open'],
): Promise<readonly CheckFinding[]> {
  const vault = await openBucket(location);
  const format = await readVaultFormat(vault);
  if (format === undefined)
    return [await inspectBucketWithoutVault(await openBucket({ ...location, prefix: '' }), config.network)];
  const newer = (await findNewerFormatMarkers(vault)).map(({ text }) =>
    toFailFinding('VAULT_NEWER', text, 'Deploy with that version.'),
  );
  const problems = [...newer, ...(await checkMemberAccountsMatchConfig(vault, config))];
  return problems.length > 0 ? problems : [toOkFinding(`${vault.url} belongs to ${config.network}`)];
}

/** Reports a bucket without this network's vault, and names the network whose folder it has instead. */
async function inspectBucketWithoutVault(bucket: Vault, network: string): Promise<CheckFinding> {
  const remedy = 'Correct `aws.retained.bucket`, or remove `aws.retained` if there is nothing to adopt.';
  for await (const { key } of bucket.list('')) {
    return toFailFinding(
      'VAULT_OF_OTHER_NETWORK',
      `${bucket.url} has no vault of ${network}, but one of ${key.split('/')[0]}`,
      remedy,
    );
  }
  return toFailFinding('VAULT_EMPTY', `${bucket.url} is empty`, remedy);
}

/** Reports registered members whose account differs from the config: deliveries only go to the config's accounts. */
async function checkMemberAccountsMatchConfig(vault: Vault, { members = [] }: Config): Promise<CheckFinding[]> {
  const accounts = new Map(members.map((member) => [member.id as string, 'account' in member ? member.account : '']));
  const { members: registered } = await readMembers(vault);
  return registered.flatMap(({ value: { member, state, destination } }): CheckFinding[] => {
    if (state === 'left' || destination?.kind !== 'bucket' || destination.endpoint !== undefined) return [];
    const account = accounts.get(member);
    if (account === destination.account) return [];
    if (account === undefined) {
      const text = `${member} of account ${destination.account} is a member in the vault, but not in the config, and gets nothing`;
      return [
        toWarnFinding('MEMBER_UNLISTED', text, 'Add it to `members`, or remove it with `ledgerhold members remove`.'),
      ];
    }
    const text = `${member} has registered a bucket of account ${destination.account}, and the config says ${account || 'a folder'}: it gets nothing`;
    return [
      toFailFinding(
        'MEMBER_ACCOUNT_DIFFERS',
        text,
        'Correct `account` in the config, or let the member register again.',
      ),
    ];
  });
}
