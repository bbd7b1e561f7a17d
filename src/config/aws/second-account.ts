import { getKeyAlias } from '#core/aws/deployed-names.ts';
import { getRegionPartition } from '#core/aws/partitions.ts';
import { getAlgorithm } from '#core/storage/server-side-encryption.ts';
import { hasKeySecrets } from '#protocols/schema/chain-node.ts';
import { isChainNode, isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { findSecretReferences } from '../secrets.ts';

/**
 * The keys that change when a deployment goes on in the account and Region of its second vault. Undefined if that is
 * not on AWS, or is where the deployment was. KMS keys are named by the aliases that the next deployment gives them.
 */
export function moveToSecondAccount(config: Pick<Config, 'network' | 'aws' | 'secondVault' | 'encryption'>) {
  const { network, aws, secondVault, encryption } = config;
  const { account, region, endpoint } = secondVault?.s3 ?? {};
  if (aws === undefined || account === undefined || region === undefined || endpoint !== undefined) return undefined;
  if (account === aws.account && region === aws.region) return undefined;
  const { retained: _, snapshotQuota: _quota, vpc: _vpc, serverSideEncryption: ofFirst, ...settings } = aws;
  // A key of the first vault is lost with its account or Region.
  const serverSideEncryption = secondVault?.s3?.serverSideEncryption ?? (ofFirst && getAlgorithm(ofFirst));
  const toKey = (purpose: string) => ({
    kms: `arn:${getRegionPartition(region)}:kms:${region}:${account}:${getKeyAlias(network, purpose)}`,
  });
  return {
    // Roles belong to the account, so those of the lost Region still have their names.
    aws: {
      ...settings,
      account,
      region,
      ...getSecondAccountVpcs(aws, secondVault),
      ...(secondVault?.snapshotQuota !== undefined && { snapshotQuota: secondVault.snapshotQuota }),
      ...(account === aws.account && { regionInNames: true }),
      ...(serverSideEncryption && { serverSideEncryption }),
    },
    signing: toKey('Signing'),
    encryption: encryption !== 'none' && encryption.recipients !== undefined ? encryption : toKey('Backups'),
  };
}

/** A VPC belongs to one account and Region, so those of the second vault replace the first account's. */
function getSecondAccountVpcs(
  { drills }: NonNullable<Config['aws']>,
  secondVault: Config['secondVault'],
): Pick<NonNullable<Config['aws']>, 'vpc' | 'drills'> {
  const ofFunctions = secondVault?.vpc && { vpc: secondVault.vpc };
  if (drills === undefined) return { ...ofFunctions };

  const { vpc: _, ...settings } = drills;
  const vpc = secondVault?.drills?.vpc;
  return { ...ofFunctions, drills: { ...settings, ...(vpc && { vpc }) } };
}

/** The paths of the values that name a resource of one account and Region. */
export const listRegionalValues = (config: Pick<Config, 'nodes'>): string[] => [
  ...[...findSecretReferences(config)].flatMap(({ path, secret }) => (secret.secretsManager ? [path] : [])),
  ...config.nodes.flatMap((node, index) =>
    isChainNode(node) && hasKeySecrets(node) ? [`nodes[${index}].restore.keySecrets`] : [],
  ),
  ...config.nodes.flatMap((node, index) => ('vpc' in node ? [`nodes[${index}].vpc`] : [])),
  ...config.nodes.flatMap((node, index) =>
    Object.entries((isSetNode(node) && node.components) || {}).flatMap(([name, { masterSecret }]) =>
      masterSecret === undefined ? [] : `nodes[${index}].components.${name}.masterSecret`,
    ),
  ),
];

/** Whether `init --vault` has moved this config to its second vault's account, and `init --take-over` has not run. */
export const awaitsTakeOver = ({ network, aws, vault: { s3 }, signing }: Config): boolean =>
  aws !== undefined &&
  aws.retained?.bucket === undefined &&
  s3?.account === aws.account &&
  s3.asOf === undefined &&
  signing.earlier !== undefined &&
  signing.kms?.endsWith(`:${getKeyAlias(network, 'Signing')}`) === true;

/** Whether the config's vault was the second one. Only such a vault is adopted without its signing key. */
export const usesFormerSecondVault = (config: Config): boolean =>
  awaitsTakeOver(config) ||
  (config.aws?.retained?.bucket !== undefined && config.aws.retained.keys.signing === undefined);
