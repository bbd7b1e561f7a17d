import type { RetainedSecrets } from '../../../aws/retained.ts';
import type { Config, Retained } from '../../../config/schema.ts';
import type { Vault } from '../../../core/vault.ts';
import { findNewerFormats, readVaultFormat } from '../../../vault/format.ts';
import { readMembers } from '../../../vault/members/members.ts';
import { openVault } from '../../shared/vaults.ts';
import { type Finding, fail, findingsOf, ok, warn } from '../check.ts';
import type { DeployCheck } from './check.ts';

interface Asked {
  readonly network: string;
  readonly region: string;
  readonly vault: NonNullable<Config['vault']['s3']>;
  /** Full ARNs. */
  readonly signing: string;
  readonly backups: string;
}

/** How the account and its buckets are asked. All reject with `RetainedUnusable` if a key or secret cannot be used. */
export interface LeftPorts {
  readonly open: (s3: NonNullable<Config['vault']['s3']>) => Promise<Vault>;
  readonly isDeployed: (network: string, region: string) => Promise<boolean>;
  /** Looks at the vault's keys, too. */
  readonly look: (asked: Asked) => Promise<Pick<RetainedSecrets, 'secrets'>>;
  readonly lookAtSecrets: (network: string, region: string) => Promise<Pick<RetainedSecrets, 'secrets'>>;
}

/** What an earlier deployment has left is taken up, and can be. */
export const leftCheckWith = (ports: LeftPorts): DeployCheck => ({
  id: 'left',
  title: 'earlier deployment',
  run: async ({ loaded: { config } }) => {
    const { network, aws } = config;
    if (aws === undefined) return [];
    // While its stacks exist, nothing is left of them, and the next deployment changes them.
    if (await ports.isDeployed(network, aws.region))
      return [ok(`${network} is deployed already. \`ledgerhold doctor\` checks it`)];
    return aws.retained === undefined ? notNamed(config, aws, ports) : named(config, aws, aws.retained, ports);
  },
});

export const leftCheck = leftCheckWith({
  open: (s3) => openVault({ s3 }, (path) => path),
  isDeployed: async (network, region) => {
    const { isDeployed, openNodeClients } = await import('../../../aws/retained.ts');
    return isDeployed(openNodeClients(region), network);
  },
  look: async ({ vault, region, ...known }) => {
    const { discoverRetainedResources, openNodeClients } = await import('../../../aws/retained.ts');
    return discoverRetainedResources(openNodeClients(region), vault, known);
  },
  lookAtSecrets: async (network, region) => {
    const { findRetainedSecrets, openNodeClients } = await import('../../../aws/retained.ts');
    return findRetainedSecrets(openNodeClients(region), network);
  },
});

type Aws = NonNullable<Config['aws']>;

/** What `aws.retained` names can be used, and is all that is left. */
async function named(config: Config, aws: Aws, retained: Retained, ports: LeftPorts) {
  const { region, account } = aws;
  const { network } = config;
  const { bucket, keys, secrets } = retained;
  const { signing, backups } = keys;
  if (bucket === undefined || signing === undefined || backups === undefined) {
    const ofSecrets = await findingsOf(async () => secretsFound(secrets, await ports.lookAtSecrets(network, region)));
    return [...ofSecrets, ...(await findingsOf(() => notNamed(config, aws, ports)))];
  }
  const vault = { bucket, prefix: network, region, account };
  const ofVault = await findingsOf(() => findingsOfVault(vault, config, ports.open));
  const asked = { network, region, vault, signing, backups };
  return [...ofVault, ...(await findingsOf(async () => secretsFound(secrets, await ports.look(asked))))];
}

/** The vault that the config names is not one that a new deployment would make a second time. */
async function notNamed({ network, vault, signing, encryption }: Config, { region }: Aws, ports: LeftPorts) {
  const backups = encryption === 'none' ? undefined : encryption.kms;
  const { s3 } = vault;
  if (s3 === undefined || signing.kms === undefined || backups === undefined) return [];
  if ((await readVaultFormat(await ports.open(s3)))?.network !== network) return [];
  return findingsOf(async () => {
    await ports.look({ network, region, vault: s3, signing: signing.kms, backups });
    return [notTakenUp(s3.bucket)];
  });
}

const notTakenUp = (bucket: string): Finding =>
  fail(
    `the vault ${bucket} of an earlier deployment is there, and a new stack would make another one`,
    'Run `ledgerhold init --retained`, so that histories and members go on.',
  );

const AGAIN = 'Run `ledgerhold init --retained` again.';

function secretsFound(named: readonly string[], found: Pick<RetainedSecrets, 'secrets'>): Finding[] {
  const missed = found.secrets.filter((arn) => !named.includes(arn));
  if (missed.length === 0) return [ok('the keys and secrets of the earlier deployment can be used')];
  return [fail(`\`aws.retained\` lacks ${missed.join(', ')}, whose name a new stack cannot use`, AGAIN)];
}

/** Whether this network, in this version, can go on with the vault. */
async function findingsOfVault(
  place: NonNullable<Config['vault']['s3']>,
  config: Config,
  open: LeftPorts['open'],
): Promise<readonly Finding[]> {
  const vault = await open(place);
  const format = await readVaultFormat(vault);
  if (format === undefined) return [await foreign(await open({ ...place, prefix: '' }), config.network)];
  const newer = (await findNewerFormats(vault)).map(({ text }) => fail(text, 'Deploy with that version.'));
  const faults = [...newer, ...(await foreignMembers(vault, config))];
  return faults.length > 0 ? faults : [ok(`${vault.url} belongs to ${config.network}`)];
}

/** Each network has its own folder in a bucket. */
async function foreign(bucket: Vault, network: string): Promise<Finding> {
  const remedy = 'Correct `aws.retained.bucket`, or remove `aws.retained` if nothing is to be taken up.';
  for await (const { key } of bucket.list('')) {
    return fail(`${bucket.url} has no vault of ${network}, but one of ${key.split('/')[0]}`, remedy);
  }
  return fail(`${bucket.url} is empty`, remedy);
}

/** Deliveries write only to buckets of the account that the config names. */
async function foreignMembers(vault: Vault, { members = [] }: Config): Promise<Finding[]> {
  const accounts = new Map(members.map((member) => [member.id as string, 'account' in member ? member.account : '']));
  const { members: registered } = await readMembers(vault);
  return registered.flatMap(({ value: { member, state, destination } }) => {
    if (state === 'left' || destination?.kind !== 'bucket' || destination.endpoint !== undefined) return [];
    const account = accounts.get(member);
    if (account === destination.account) return [];
    if (account === undefined) {
      const text = `${member} of account ${destination.account} is a member in the vault, but not in the config, and gets nothing`;
      return [warn(text, 'Add it to `members`, or remove it with `ledgerhold members remove`.')];
    }
    const text = `${member} has registered a bucket of account ${destination.account}, and the config says ${account || 'a folder'}: it gets nothing`;
    return [fail(text, 'Correct `account` in the config, or let the member register again.')];
  });
}
