import { Annotations, RemovalPolicy, Resource, Stack, Token } from 'aws-cdk-lib';
import { CfnAlias, type IKey } from 'aws-cdk-lib/aws-kms';
import type { Construct } from 'constructs';
import type { Config } from '#config/schema.ts';
import { getBesideSecondVaultAlias, getNewVaultAlias } from '#core/aws/deployed-names.ts';
import { KEY_ARN } from '#core/aws/partitions.ts';
import { isInAccountAndRegion } from '#core/restore/other-region.ts';
import type { ArchiveProps, LedgerholdProps } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { getSecondVaultLocation } from '../storage/second-vault-location.ts';
import type { Storage } from '../storage/storage.ts';
import { type AnyNodeProps, isChain, merge } from './prop-values.ts';

/** Turns `adoptedVault` into the props that it stands for, and drops those of the lost account. Throws `PropsInvalid`. */
export function applyAdoptedVault(scope: Construct, props: LedgerholdProps): LedgerholdProps {
  const { adoptedVault, bucket: _, secondVault, retention, retained, snapshotQuota, settings = {}, ...others } = props;
  if (adoptedVault === undefined) return props;
  const { bucket, key, accessLogs, earlierKeys, regionInNames, recoveryStarted } = adoptedVault;
  if (!KEY_ARN.test(key) || !Array.isArray(earlierKeys as unknown) || earlierKeys.length === 0)
    throw new PropsInvalid('`adoptedVault` is incomplete', 'Paste it as `ledgerhold init --take-over` prints it.');
  const [, , , region = '', account = ''] = key.split(':');
  const place = { account, region };
  if (isElsewhere(scope, key))
    throw new PropsInvalid(
      `${Stack.of(scope).stackName} is not in the account and Region of \`adoptedVault\``,
      `Give the stack \`env: { account: '${account}', region: '${region}' }\`.`,
    );
  const isHere = (arn: string) => isInAccountAndRegion(place, arn);
  const keys = Object.fromEntries(Object.entries(retained?.keys ?? {}).filter(([, arn]) => isHere(arn)));
  // The second vault may have many backups that the first one's rule would delete within the hour.
  const isUnreviewed = (secondVault?.bucket ?? Object(settings['secondVault']).s3?.bucket) === bucket;
  if (isUnreviewed)
    Annotations.of(scope).addWarningV2(
      'ledgerhold:adopted-vault',
      `${bucket} is now the only vault, and \`retention\` is off so that its backups stay. After the recovery, name a new \`secondVault\`, which turns it on`,
    );
  const kept = isUnreviewed ? { ...settings, secondVault: undefined, retention: undefined } : settings;
  const quota = isUnreviewed ? secondVault?.snapshotQuota : snapshotQuota;
  const encryption = (isUnreviewed ? secondVault?.serverSideEncryption : undefined) ?? props.serverSideEncryption;
  const namesLostKey = encryption !== undefined && KEY_ARN.test(encryption) && !isHere(encryption);
  return {
    ...others,
    ...(encryption !== undefined && { serverSideEncryption: namesLostKey ? 'aws:kms' : encryption }),
    ...(quota !== undefined && { snapshotQuota: quota }),
    ...(isUnreviewed && { nodes: props.nodes.map(withoutRetention) }),
    ...(!isUnreviewed && { ...(secondVault && { secondVault }), ...(retention && { retention }) }),
    earlierKeys: [...new Set([...earlierKeys, ...(props.earlierKeys ?? [])])],
    retained: {
      bucket,
      ...(accessLogs !== undefined && { accessLogs }),
      keys: { ...keys, vault: key },
      secrets: (retained?.secrets ?? []).filter(isHere),
      ...(retained?.second && retained.second.key !== key && { second: retained.second }),
    },
    settings: merge(kept, { aws: { regionInNames }, recoveryStarted: settings['recoveryStarted'] ?? recoveryStarted }),
  };
}

const keepAllArchives = ({ retention: _, ...archive }: ArchiveProps): ArchiveProps => archive;

function withoutRetention(node: AnyNodeProps): AnyNodeProps {
  if (isChain(node)) return node;
  const { retention: _, archive, settings, ...others } = node;
  return {
    ...others,
    ...(archive && { archive: keepAllArchives(archive) }),
    ...(settings && { settings: { ...settings, retention: undefined } }),
  };
}

/**
 * Makes CloudFormation refuse an empty vault beside the one to adopt: a new vault needs aliases that the second vault's
 * stack and the take-over have taken. Without credentials, synthesis cannot tell that from an app that was always here.
 */
export function refuseEmptyVault(storage: Storage, config: Config, secondKey: IKey | undefined): void {
  const { network, retained, bucketKey, signingKey, envelopeKey } = storage;
  const { account, region } = Stack.of(storage);
  const second = getSecondVaultLocation(config);
  const isBeside = second?.account === account && second.region === region;
  const claim = (key: IKey, id: string, aliasName: string) =>
    new CfnAlias(key, id, { aliasName, targetKeyId: key.keyArn });
  // The moved app may update the second vault's stack first, so this one outlives its place in the template.
  if (second && !isBeside && secondKey && Resource.isOwnedResource(secondKey))
    claim(secondKey, 'Guard', getBesideSecondVaultAlias(network, second.bucket)).applyRemovalPolicy(
      RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
    );
  const remedy =
    'If the first account or Region is lost, add the prop that `ledgerhold init --take-over --vault URL` prints.';
  const kept = retained?.keys.vault;
  if (kept !== undefined) {
    if (isElsewhere(storage, kept))
      throw new PropsInvalid('`retained` names a vault of another account or Region', remedy);
    return;
  }
  if (isBeside) Annotations.of(storage).addInfo(`both vaults are in one account and Region. ${remedy}`);
  // The policy of a key that we did not create may not allow an alias.
  const key = [bucketKey, signingKey, envelopeKey].find(
    (each) => each.node.scope === storage && Resource.isOwnedResource(each),
  );
  if (key === undefined) return;
  claim(key, 'Guard', getNewVaultAlias(network));
  if (isBeside) claim(key, 'SecondGuard', getBesideSecondVaultAlias(network, second.bucket));
}

/** Whether a resource is known to be outside the stack's account and Region. */
function isElsewhere(scope: Construct, arn: string): boolean {
  const { region, account } = Stack.of(scope);
  const place = arn.split(':').slice(3, 5);
  return [region, account].some((own, index) => !Token.isUnresolved(own) && own !== place[index]);
}
